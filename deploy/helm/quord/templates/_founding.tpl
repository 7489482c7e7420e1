{{/* The name of the Job's pod. With the last dot, no wildcard in a search domain can answer for it. */}}
{{- define "quord.foundingHost" -}}
job.{{ include "quord.name" . }}-founding.{{ include "quord.domain" . }}.
{{- end }}

{{/* The pod that runs until a member is ready. Its command needs no user. */}}
{{- define "quord.foundingPod" -}}
metadata: {{- include "quord.podMetadata" (list . "founding") | nindent 2 }}
spec:
  {{- include "quord.podSpec" . | nindent 2 }}
  hostname: job
  subdomain: {{ include "quord.name" . }}-founding
  restartPolicy: OnFailure
  containers:
    - name: wait
      {{- include "quord.container" . | nindent 6 }}
      command: [/usr/local/bin/quordctl, auth, status]
      args:
        - --endpoints={{ include "quord.endpoint" . }}
        - --dial-timeout=1h
        - --command-timeout=1h
        {{- if .Values.tls.enabled }}
        - --certs=/etc/quord/admin-tls
        {{- end }}
      resources: {{- toYaml ((.Values.auth).resources | default dict) | nindent 8 }}
      {{- if .Values.tls.enabled }}
      volumeMounts: {{- include "quord.certificateMount" "admin" | nindent 8 }}
  volumes: {{- include "quord.certificateVolume" (list . "admin") | nindent 4 }}
      {{- end }}
{{- end }}

{{/* All founding Jobs as a JSON list, also those that an earlier installation has left behind. */}}
{{- define "quord.foundingJobs" }}
{{- $jobs := list }}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if eq (dig "spec" "template" "spec" "subdomain" "" .) (print (include "quord.name" $) "-founding") }}
{{- $jobs = append $jobs . }}
{{- end }}
{{- end }}
{{- toJson $jobs }}
{{- end }}

{{/*
Whether the members may found a cluster: "due", "over", or "unknown" if the objects do not tell.
Founding is due from the installation until a cluster has answered.
*/}}
{{- define "quord.foundingState" }}
{{- $file := lookup "v1" "ConfigMap" .Release.Namespace (print (include "quord.name" .) "-members") }}
{{- $isReady := false }}
{{- range until (include "quord.listed" . | int) }}
{{- if include "quord.isReady" (list $ .) }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if include "quord.adopted" . }}over
{{- else if not $file }}due
{{- else if $isReady }}over
{{- else }}{{ include "quord.foundingStateOfJobs" (list . $file.metadata.creationTimestamp) }}
{{- end }}
{{- end }}

{{/* The state while no member is ready. Takes (list $ TIME), where TIME is that of the installation. */}}
{{- define "quord.foundingStateOfJobs" }}
{{- $ := first . }}
{{- $installedAt := last . }}
{{- $name := include "quord.name" $ }}
{{- $service := lookup "v1" "Service" $.Release.Namespace (print $name "-founding") }}
{{- $marker := lookup "v1" "ConfigMap" $.Release.Namespace (print $name "-founding") }}
{{- $previous := sub $.Release.Revision 1 }}

{{- $hasAnswered := false }}
{{- $waitingRevisions := list }}
{{- range include "quord.foundingJobs" $ | fromJsonArray }}
{{- if lt .metadata.creationTimestamp $installedAt }}
{{- else if dig "status" "succeeded" 0 . }}{{ $hasAnswered = true }}
{{- else }}{{ $waitingRevisions = append $waitingRevisions (dig "metadata" "annotations" "quord/revision" "" .) }}
{{- end }}
{{- end }}

{{- /* Whether a failure of Helm can explain that the Job or the Service is missing. */}}
{{- $mayBeUnfinished := $marker }}
{{- if eq $previous 1 }}
{{- /* An installation that has skipped the hooks leaves no marker. */}}
{{- $record := lookup "v1" "Secret" $.Release.Namespace (print "sh.helm.release.v1." $.Release.Name ".v1") }}
{{- $mayBeUnfinished = or $marker (eq (dig "metadata" "labels" "status" "" $record) "failed") }}
{{- end }}
{{- $hasMembers := lookup "apps/v1" "StatefulSet" $.Release.Namespace $name | dig "spec" "replicas" 0 }}

{{- if $hasAnswered }}over
{{- else if and (or $service $marker) $waitingRevisions }}due
{{- /* The hook was skipped. A Job that a rollback has made again is of an earlier revision. */}}
{{- else if has (toString $previous) $waitingRevisions }}due
{{- /* Without members there is no Job. */}}
{{- else if eq (dig "metadata" "annotations" "quord/replicas" "" $service) "0" }}due
{{- /* An upgrade has deleted the Service, or somebody the Job, as tools do with finished ones. */}}
{{- else if not $mayBeUnfinished }}over
{{- else if or $.Release.IsInstall (not $hasMembers) }}due
{{- else if or ($.Values.recovery).survivor $.Values.expectedClusterId }}over
{{- else }}unknown
{{- end }}
{{- end }}

{{/* A hook that writes or deletes the marker of founding.yaml. Takes (list $ EVENTS POLICY). */}}
{{- define "quord.foundingMarker" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quord.metadata" (list (first .) "founding" "-founding") | nindent 2 }}
  annotations:
    helm.sh/hook: {{ index . 1 }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: {{ last . }}
{{- end }}
