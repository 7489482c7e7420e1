# Gives each pod its host name. Members must find each other before any of them is ready.
apiVersion: v1
kind: Service
{{- $metadata := include "quord.metadata" (list . "member" "") | fromYaml }}
metadata: {{- set $metadata "name" (include "quord.membersService" .) | toYaml | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "quord.podSelector" (list . "member") | nindent 4 }}
  ports:
    - { name: client, port: 2379, appProtocol: tcp }
    - { name: peer, port: 2380, appProtocol: tcp }
    - { name: metrics, port: 2381 }
---
{{- $service := .Values.service | default dict }}
# Leads clients to the members that are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "quord.metadata" (list . "member" "") | nindent 2 }}
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- range $key := list "type" "loadBalancerSourceRanges" }}
  {{- with get $service $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector: {{- include "quord.podSelector" (list . "member") | nindent 4 }}
  ports:
    - name: client
      port: 2379
      appProtocol: tcp
      {{- with $service.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
