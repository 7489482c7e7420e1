{{/* A role without permissions. The Job gives it to the chart's users, to know them when they are removed. */}}
{{- define "quord.markRole" -}}
helm-chart
{{- end }}

{{/* Not empty if the chart's pods have root's certificate, without which it makes no users. */}}
{{- define "quord.hasRoot" -}}
{{- with .Values.tls }}{{ if and .enabled (or .existingAdminSecret (not .existingSecret)) }}true{{ end }}{{ end -}}
{{- end }}

{{/* Not empty if earlier values may have had users: those of this release, or of one whose volumes are left. */}}
{{- define "quord.mayHaveMadeUsers" -}}
{{- $name := include "quord.name" . -}}
{{- $hadJob := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-apply") -}}
{{- $isBack := and .Release.IsInstall (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print "data-" $name "-0")) -}}
{{- if or $hadJob $isBack (not (include "quord.seesCluster" .)) }}{{ include "quord.hasRoot" . }}{{ end -}}
{{- end }}

{{/*
Not empty if the last Job was to set the password of a user, or has yet to remove it. That password
is the chart's, and goes with its secret. Takes (list $ USER).
*/}}
{{- define "quord.hasSetPassword" -}}
{{- $ := first . -}}
{{- $applied := lookup "v1" "ConfigMap" $.Release.Namespace (print (include "quord.name" $) "-apply") -}}
{{- $user := dig "data" "access.json" "{}" $applied | fromJson | dig "users" (last .) dict -}}
{{- if $user.passwordFile }}true
{{- else if not (dig "keepPassword" true $user) -}}
{{- with lookup "batch/v1" "Job" $.Release.Namespace (index $applied.metadata.annotations "quord/job") -}}
{{- if not (dig "status" "succeeded" 0 .) }}true{{ end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The Job's pod. Takes (list $ SECRETS), where SECRETS names each holder's secret with a password. */}}
{{- define "quord.applyPod" -}}
{{- $ := first . -}}
{{- $passwordSecrets := last . -}}
{{- $auth := $.Values.auth | default dict -}}
metadata: {{- include "quord.podMetadata" (list $ "apply") | nindent 2 }}
spec:
  {{- include "quord.podSpec" $ | nindent 2 }}
  restartPolicy: OnFailure
  containers:
    - name: apply
      {{- include "quord.container" $ | nindent 6 }}
      command: [/usr/local/bin/quordctl, apply]
      args:
        - /etc/quord/apply/access.json
        - --endpoints={{ include "quord.endpoint" $ }}
        - --command-timeout=60s
        - --prune-users-of={{ include "quord.markRole" $ }}
        {{- if $.Values.tls.enabled }}
        - --certs=/etc/quord/admin-tls
        {{- end }}
        {{- if $auth.prune }}
        - --prune
        {{- end }}
      resources: {{- toYaml ($auth.resources | default dict) | nindent 8 }}
      volumeMounts:
        - { name: apply, mountPath: /etc/quord/apply, readOnly: true }
        {{- if $.Values.tls.enabled }}
        {{- include "quord.certificateMount" "admin" | nindent 8 }}
        {{- end }}
        {{- range $holder, $_ := $passwordSecrets }}
        - { name: {{ $holder }}, mountPath: /etc/quord/{{ $holder }}, readOnly: true }
        {{- end }}
  volumes:
    - name: apply
      configMap: { name: {{ include "quord.name" $ }}-apply }
    {{- if $.Values.tls.enabled }}
    {{- include "quord.certificateVolume" (list $ "admin") | nindent 4 }}
    {{- end }}
    {{- range $holder, $secret := $passwordSecrets }}
    - name: {{ $holder }}
      secret: { secretName: {{ quote $secret }}, defaultMode: 288 } # 0440
    {{- end }}
{{- end }}
