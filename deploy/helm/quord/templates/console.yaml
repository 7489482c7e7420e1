{{- if .Values.console.enabled -}}
apiVersion: v1
kind: Service
metadata: {{- include "quord.metadata" (list . "console" "-console") | nindent 2 }}
spec:
  selector: {{- include "quord.selector" (list . "console") | nindent 4 }}
  ports:
    - { name: console, port: 8443, appProtocol: {{ include "quord.scheme" . }} }
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "quord.metadata" (list . "console" "-console") | nindent 2 }}
spec:
  # The process keeps the sessions in its memory.
  replicas: {{ min 1 .Values.replicas }}
  selector:
    matchLabels: {{- include "quord.selector" (list . "console") | nindent 6 }}
  template:
    metadata: {{- include "quord.podMetadata" (list . "console") | nindent 6 }}
    spec:
      {{- include "quord.podSpec" . | nindent 6 }}
      containers:
        - name: console
          {{- include "quord.container" . | nindent 10 }}
          command: [/usr/local/bin/quordctl, console]
          args:
            - --listen=:8443
            - --endpoints={{ include "quord.memberEndpoints" . }}
            {{- if .Values.tls.enabled }}
            - --certs=/etc/quord/console-tls
            - --listen-cert=/etc/quord/console-tls/tls.crt
            - --listen-key=/etc/quord/console-tls/tls.key
            {{- end }}
            {{- with .Values.console.externalUrl }}
            - {{ print "--external-url=" . | quote }}
            {{- end }}
            {{- range .Values.console.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - { name: console, containerPort: 8443 }
          readinessProbe:
            tcpSocket: { port: console }
          resources: {{- toYaml .Values.console.resources | nindent 12 }}
          {{- if .Values.tls.enabled }}
          volumeMounts: {{- include "quord.certificateMount" "console" | nindent 12 }}
      volumes: {{- include "quord.certificateVolume" (list . "console") | nindent 8 }}
      {{- end }}
{{- end }}
