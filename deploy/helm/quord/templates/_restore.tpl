{{/* The backup or the snapshot with which the cluster begins. Empty if there is none. */}}
{{- define "quord.restoreSource" -}}
{{ .Values.restore.from | default .Values.restore.snapshot | default "" }}
{{- end }}

{{/* Restores the last member if no member has data, and otherwise does nothing. */}}
{{- define "quord.restore" -}}
- name: restore
  {{- include "quord.container" . | nindent 2 }}
  command: [/usr/local/bin/quordutl, backup, seed]
  args:
    - {{ include "quord.restoreSource" . | quote }}
    {{- if .Values.restore.from }}
    - {{ print "--at=" .Values.restore.at | quote }}
    {{- else }}
    - --snapshot
    {{- end }}
    - --data-dir=/var/lib/etcd/data
    - --name=$(POD_NAME)
    - --members-file=/etc/quord/members/members
    {{- if and .Values.tls.enabled (not (include "quord.namesCerts" .Values.restore.extraArgs)) }}
    - --certs=/etc/quord/member-tls
    {{- end }}
    {{- if and .Values.backup.enabled (not (include "quord.restoresOwnDestination" .)) }}
    - {{ print "--backup-destination=" .Values.backup.destination | quote }}
    {{- end }}
    {{- if .Values.backup.encryptionSecret }}
    - --encryption-key-file=/etc/quord/encryption/key
    {{- end }}
    {{- range .Values.restore.extraArgs }}
    - {{ quote . }}
    {{- end }}
  env:
    - name: POD_NAME
      valueFrom: { fieldRef: { fieldPath: metadata.name } }
  {{- if .Values.backup.credentialsSecret }}
  {{- include "quord.backupCredentials" . | nindent 2 }}
  {{- end }}
  resources: {{- toYaml .Values.resources | nindent 4 }}
  volumeMounts:
    - { name: data, mountPath: /var/lib/etcd }
    - { name: members, mountPath: /etc/quord/members, readOnly: true }
    {{- if .Values.tls.enabled }}
    {{- include "quord.certificateMount" "member" | nindent 4 }}
    {{- end }}
    {{- if .Values.backup.encryptionSecret }}
    - { name: encryption, mountPath: /etc/quord/encryption, readOnly: true }
    {{- end }}
    {{- with .Values.extraVolumeMounts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{- define "quord.restoresOwnDestination" -}}
{{- if eq (include "quord.restoreSource" . | trimSuffix "/") (trimSuffix "/" .Values.backup.destination) }}true{{ end -}}
{{- end }}
