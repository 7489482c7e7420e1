{{/*
Empty under `helm template`, where each `lookup` finds nothing. A cluster answers with a list, even
for a namespace that does not exist yet.
*/}}
{{- define "quord.seesCluster" }}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* Questions about a member's pod. Each takes (list $ ORDINAL), and gives an empty text for no. */}}

{{- define "quord.isReady" }}
{{- $ := first . }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (print (include "quord.name" $) "-" (last .)) }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}true{{ end }}
{{- end }}
{{- end }}

{{/* Whether the pod exists, and differs from what these values make. */}}
{{- define "quord.isOutdated" }}
{{- $ := first . }}
{{- with lookup "v1" "Pod" $.Release.Namespace (print (include "quord.name" $) "-" (last .)) }}
{{- if ne (dig "metadata" "annotations" "checksum/pod" "" .) (include "quord.podChecksum" $) }}true{{ end }}
{{- end }}
{{- end }}
