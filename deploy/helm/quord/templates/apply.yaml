{{- /* Users, roles and policies: the file for `quordctl apply`, and the Job that applies it. */}}
{{- $name := include "quord.name" . }}
{{- $auth := .Values.auth | default dict }}
{{- $users := dict }}
{{- $passwordSecrets := dict }}
{{- $mark := include "quord.markRole" . }}

{{- range $user, $settings := include "quord.users" . | fromJson }}
{{- $holder := include "quord.userHolder" $user }}
{{- $entry := dict "roles" (append ($settings.roles | default list) $mark) }}
{{- $secret := $settings.passwordSecret }}
{{- if and $settings.generatePassword (not $secret) }}
{{- if not (include "quord.seesCluster" $) }}
{{- fail (printf "helm cannot see the cluster, so each rendering would give the user %q a new password. Set its passwordSecret in place of generatePassword. For a preview, add --dry-run=server" $user) }}
{{- end }}
{{- $secret = print $name "-" $holder "-password" }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "quord.metadata" (list $ "user" (print "-" $holder "-password")) | nindent 2 }}
type: kubernetes.io/basic-auth
data:
  username: {{ b64enc $user | quote }}
  password: {{ lookup "v1" "Secret" $.Release.Namespace $secret | dig "data" "password" (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
{{- if $secret }}
{{- $_ := set $passwordSecrets $holder $secret }}
{{- $_ := set $entry "passwordFile" (print "/etc/quord/" $holder "/password") }}
{{- else if hasKey $settings "keepPassword" }}
{{- $_ := set $entry "keepPassword" $settings.keepPassword }}
{{- else if include "quord.hasSetPassword" (list $ $user) }}
{{- $_ := set $entry "keepPassword" false }}
{{- end }}
{{- $_ := set $users $user $entry }}
{{- end }}

{{- $file := dict }}
{{- $roles := deepCopy ($auth.roles | default dict) }}
{{- if $users }}
{{- $_ := set $users "root" ($users.root | default (dict "keepPassword" true)) }}
{{- $_ := set $roles $mark dict }}
{{- else if include "quord.mayHaveMadeUsers" . }}
{{- $_ := set $file "users" dict }}
{{- end }}
{{- range $section, $entries := dict "users" $users "roles" $roles "policies" .Values.policies }}
{{- $entries = include "quord.withoutNulls" $entries | fromJson }}
{{- if or $entries $auth.prune }}{{ $_ := set $file $section $entries }}{{ end }}
{{- end }}

{{- if and $file .Values.replicas }}
{{- $pod := include "quord.applyPod" (list . $passwordSecrets) }}
{{- $run := list .Release.Revision .Values $pod | toJson | sha256sum | trunc 8 }}
{{- $job := print (trunc 48 $name) "-apply-" $run }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quord.metadata" (list . "apply" "-apply") | nindent 2 }}
  annotations:
    quord/job: {{ $job }}
data:
  access.json: | {{- toPrettyJson $file | nindent 4 }}
---
{{- /*
A Job cannot change, so each revision has its own; under `helm template` the revision is always 1.
It is no hook: `helm install --wait` runs hooks when all pods are ready, and the console is not
ready before the cluster has users.
*/}}
{{- $metadata := include "quord.metadata" (list . "apply" "") | fromYaml }}
apiVersion: batch/v1
kind: Job
metadata: {{- set $metadata "name" $job | toYaml | nindent 2 }}
spec:
  # The members may need hours, as for a large restore.
  backoffLimit: 100
  template: {{- $pod | nindent 4 }}
{{- end }}
