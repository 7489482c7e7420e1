{{- define "quord.appName" -}}
{{ .Values.nameOverride | default "quord" }}
{{- end }}

{{/* Kubernetes adds 11 characters to a StatefulSet's name in a label, which may have 63. */}}
{{- define "quord.name" -}}
{{- $name := .Release.Name | replace "." "-" -}}
{{- $app := include "quord.appName" . -}}
{{- $name = .Values.fullnameOverride | default (ternary $name (print $name "-" $app) (contains $app $name)) -}}
{{- if gt (len $name) 52 -}}
{{- $name = print (trunc 43 $name) "-" (sha256sum $name | trunc 8) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The domain of the namespace's services. */}}
{{- define "quord.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quord.membersService" -}}
{{ (.Values.adopt).serviceName | default (print (include "quord.name" .) "-members") }}
{{- end }}

{{/* The domain in which each member's pod has its host name. */}}
{{- define "quord.membersDomain" -}}
{{ include "quord.membersService" . }}.{{ include "quord.domain" . }}
{{- end }}

{{- define "quord.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{/* The address of the service that leads to the members that are ready. */}}
{{- define "quord.endpoint" -}}
{{ include "quord.scheme" . }}://{{ include "quord.name" . }}.{{ include "quord.domain" . }}:2379
{{- end }}

{{/*
The number of lines in the members file. `replicas: 0` keeps the list. If helm cannot see that, the
file is empty, and members ignore an empty file.
*/}}
{{- define "quord.listed" -}}
{{- with .Values.members | default .Values.replicas | int -}}
{{ . }}
{{- else -}}
{{- $file := lookup "v1" "ConfigMap" .Release.Namespace (print (include "quord.name" .) "-members") -}}
{{ dig "data" "members" "" $file | splitList "\n" | compact | len }}
{{- end -}}
{{- end }}

{{/* The members' own client URLs, which also lead to members that are not ready. */}}
{{- define "quord.memberEndpoints" -}}
{{- range until (include "quord.listed" . | int) -}}
{{ if . }},{{ end }}{{ include "quord.scheme" $ }}://{{ include "quord.name" $ }}-{{ . }}.{{ include "quord.membersDomain" $ }}:2379
{{- end -}}
{{- end }}

{{/* The members file. */}}
{{- define "quord.members" -}}
{{- range until (include "quord.listed" . | int) -}}
{{- $pod := print (include "quord.name" $) "-" . -}}
{{ $pod }}={{ include "quord.scheme" $ }}://{{ $pod }}.{{ include "quord.membersDomain" $ }}:2380
{{ end -}}
{{- end }}

{{/* Takes (list $ COMPONENT). These labels go into fields that can never change. */}}
{{- define "quord.selector" -}}
app.kubernetes.io/name: {{ include "quord.appName" (first .) | quote }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ COMPONENT). The pods of adopted members keep the labels that they had. */}}
{{- define "quord.podSelector" -}}
{{- with and (eq (last .) "member") ((first .).Values.adopt).selector -}}
{{ toYaml . }}
{{- else -}}
{{ include "quord.selector" . }}
{{- end -}}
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

{{/* Takes a user's name, and gives a form of it that may be part of an object's name. */}}
{{- define "quord.userHolder" -}}
{{- $plain := regexReplaceAll "[^a-z0-9]+" (lower .) "-" | trunc 40 | trimAll "-" -}}
user-{{ $plain }}{{ if ne $plain . }}-{{ sha256sum . | trunc 8 }}{{ end }}
{{- end }}

{{/* Empty if the pods use the namespace's default account. */}}
{{- define "quord.serviceAccount" -}}
{{- with .Values.serviceAccount -}}
{{- if or .name .create }}{{ .name | default (include "quord.name" $) }}{{ end -}}
{{- end -}}
{{- end }}
