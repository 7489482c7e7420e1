{{- if .Values.backup.enabled -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "quord.metadata" (list . "backup" "-backup") | nindent 2 }}
spec:
  replicas: {{ min 1 .Values.replicas }}
  # Two processes that write to one destination may each begin a timeline.
  strategy: { type: Recreate }
  selector:
    matchLabels: {{- include "quord.selector" (list . "backup") | nindent 6 }}
  template:
    metadata: {{- include "quord.podMetadata" (list . "backup") | nindent 6 }}
    spec:
      {{- include "quord.podSpec" . | nindent 6 }}
      containers:
        - name: backup
          {{- include "quord.container" . | nindent 10 }}
          command: [/usr/local/bin/quord, backup]
          args:
            - {{ print "--to=" .Values.backup.destination | quote }}
            - --endpoints={{ include "quord.endpoint" . }}
            - --metrics-addr=:2382
            {{- if and .Values.tls.enabled (not (include "quord.namesCerts" .Values.backup.extraArgs)) }}
            - --certs=/etc/quord/admin-tls
            {{- end }}
            {{- if .Values.backup.encryptionSecret }}
            - --encryption-key-file=/etc/quord/encryption/key
            {{- end }}
            {{- range .Values.backup.extraArgs }}
            - {{ quote . }}
            {{- end }}
          {{- include "quord.backupCredentials" . | nindent 10 }}
          ports:
            - { name: metrics, containerPort: 2382 }
          # /health fails while the destination is unreachable, which a restart does not fix.
          readinessProbe:
            httpGet: { path: /health, port: metrics }
            timeoutSeconds: 5
          resources: {{- toYaml .Values.backup.resources | nindent 12 }}
          volumeMounts:
            # A snapshot waits here for its upload.
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.tls.enabled }}
            {{- include "quord.certificateMount" "admin" | nindent 12 }}
            {{- end }}
            {{- if .Values.backup.encryptionSecret }}
            - { name: encryption, mountPath: /etc/quord/encryption, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- if .Values.tls.enabled }}
        {{- include "quord.certificateVolume" (list . "admin") | nindent 8 }}
        {{- end }}
        {{- if .Values.backup.encryptionSecret }}
        {{- include "quord.encryptionVolume" . | nindent 8 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
