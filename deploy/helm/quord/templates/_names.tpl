{{/* Kubernetes adds 11 characters to a StatefulSet's name in a label, which may have 63. */}}
{{- define "quord.name" -}}
{{- $name := .Release.Name | replace "." "-" -}}
{{- $name = ternary $name (print $name "-quord") (contains "quord" $name) -}}
{{- if gt (len $name) 52 -}}
{{- $name = print (trunc 43 $name) "-" (sha256sum $name | trunc 8) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The domain of the namespace's services. */}}
{{- define "quord.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The domain in which each member's pod has its host name. */}}
{{- define "quord.membersDomain" -}}
{{ include "quord.name" . }}-members.{{ include "quord.domain" . }}
{{- end }}

{{- define "quord.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{/* The address of the service that leads to the members that are ready. */}}
{{- define "quord.endpoint" -}}
{{ include "quord.scheme" . }}://{{ include "quord.name" . }}.{{ include "quord.domain" . }}:2379
{{- end }}

{{/* The members' own client URLs, which also lead to members that are not ready. */}}
{{- define "quord.memberEndpoints" -}}
{{- range until (.Values.members | default .Values.replicas | int) -}}
{{ if . }},{{ end }}{{ include "quord.scheme" $ }}://{{ include "quord.name" $ }}-{{ . }}.{{ include "quord.membersDomain" $ }}:2379
{{- end -}}
{{- end }}

{{/* The members file. */}}
{{- define "quord.members" -}}
{{- range until (.Values.members | default .Values.replicas | int) -}}
{{- $pod := print (include "quord.name" $) "-" . -}}
{{ $pod }}={{ include "quord.scheme" $ }}://{{ $pod }}.{{ include "quord.membersDomain" $ }}:2380
{{ end -}}
{{- end }}

{{/* Takes (list $ COMPONENT). These labels go into fields that can never change. */}}
{{- define "quord.selector" -}}
app.kubernetes.io/name: quord
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ COMPONENT SUFFIX), where the suffix ends the object's name. */}}
{{- define "quord.metadata" -}}
{{- $ := first . -}}
name: {{ include "quord.name" $ }}{{ last . }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "quord.selector" (initial .) | nindent 2 }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
{{- end }}

{{/* Takes (list $ HOLDER), and gives the name of the secret with the holder's certificate. */}}
{{- define "quord.secret" -}}
{{- $tls := (first .).Values.tls -}}
{{- $admin := $tls.existingAdminSecret | default $tls.existingSecret -}}
{{- $existing := dict "member" $tls.existingSecret "admin" $admin "console" $tls.existingConsoleSecret -}}
{{ get $existing (last .) | default (print (include "quord.name" (first .)) "-" (last .) "-tls") }}
{{- end }}

{{/* Where the members' certificate comes from. */}}
{{- define "quord.certificateSource" -}}
{{- $tls := .Values.tls -}}
{{- if $tls.existingSecret -}}
the secret {{ $tls.existingSecret }}
{{- else if $tls.issuerRef -}}
the {{ $tls.issuerRef.kind | default "Issuer" }} {{ $tls.issuerRef.name }}
{{- else -}}
the chart
{{- end -}}
{{- end }}

{{/* Takes (list $ SUFFIX), and gives a service's host names; localhost is for port-forward. */}}
{{- define "quord.serviceHosts" -}}
{{- $ := first . -}}
{{- $service := print (include "quord.name" $) (last .) -}}
{{- $qualified := print $service "." $.Release.Namespace -}}
{{ list $service $qualified (print $qualified ".svc") (print $service "." (include "quord.domain" $)) "localhost" | toYaml }}
{{- end }}
