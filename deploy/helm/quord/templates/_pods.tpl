{{/* What all pods of the chart have in common. */}}

{{/* Takes (list $ COMPONENT). */}}
{{- define "quord.podMetadata" -}}
{{- $values := (first .).Values -}}
labels:
  {{- merge (include "quord.podSelector" . | fromYaml) $values.podLabels | toYaml | nindent 2 }}
{{- with $values.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "quord.podSpec" -}}
automountServiceAccountToken: false
{{- with include "quord.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- /* A service named etcd would set ETCD_* variables, which a member reads as flags. */}}
enableServiceLinks: false
securityContext: {{ include "quord.withoutNulls" .Values.podSecurityContext }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "quord.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default (print "v" .Chart.AppVersion)) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Takes (list $ HOLDER). The files belong to root, and the pod reads them through fsGroup. */}}
{{- define "quord.certificateVolume" -}}
- name: {{ last . }}-tls
  secret: { secretName: {{ include "quord.secret" . | quote }}, defaultMode: 288 } # 0440
{{- end }}

{{/* Takes HOLDER. */}}
{{- define "quord.certificateMount" -}}
- { name: {{ . }}-tls, mountPath: /etc/quord/{{ . }}-tls, readOnly: true }
{{- end }}

{{/* Takes a list of extra arguments. Not empty if they have --certs, which may be given only once. */}}
{{- define "quord.namesCerts" -}}
{{- range . }}{{ if regexMatch "^--certs(=|$)" (toString .) }}true{{ end }}{{ end -}}
{{- end }}

{{- define "quord.backupCredentials" -}}
envFrom:
  - secretRef: { name: {{ .Values.backup.credentialsSecret | quote }} }
{{- end }}

{{- define "quord.encryptionVolume" -}}
- name: encryption
  secret: { secretName: {{ quote .Values.backup.encryptionSecret }}, defaultMode: 288 } # 0440
{{- end }}
