{{- if (.Values.networkPolicy).enabled }}
{{- $members := include "quord.podSelector" (list . "member") | fromYaml }}
{{- $own := include "quord.selector" (list . "member") | fromYaml }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "quord.metadata" (list . "member" "") | nindent 2 }}
spec:
  podSelector: { matchLabels: {{ toJson $members }} }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2380 }]
      from:
        - podSelector: { matchLabels: {{ toJson $members }} }
        - podSelector: { matchLabels: {{ include "quord.selector" (list . "recovery") | fromYaml | toJson }} }
    - ports: [{ port: 2379 }]
      from:
        - podSelector: { matchLabels: {{ omit $own "app.kubernetes.io/component" | toJson }} }
        {{- if (.Values.adopt).selector }}
        - podSelector: { matchLabels: {{ toJson $members }} }
        {{- end }}
        {{- .Values.networkPolicy.clientsFrom | default (list (dict "podSelector" dict)) | toYaml | nindent 8 }}
    - ports: [{ port: 2381 }]
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
