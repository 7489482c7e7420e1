{{- /* Each cluster needs jobs of its own, and the rules tell them apart by their endings. */}}
{{- $job := print .Release.Namespace "/" (include "quord.name" .) "/quord" }}
{{- $jobs := dict "member" $job }}
{{- if .Values.backup.enabled }}{{ $_ := set $jobs "backup" (print $job "-backup") }}{{ end }}

{{- if (.Values.serviceMonitor).enabled }}
{{- range $component, $job := $jobs }}
{{- $metadata := include "quord.metadata" (list $ $component (print "-" $component)) | fromYaml }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- merge $metadata (pick $.Values.serviceMonitor "labels") | toYaml | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "quord.selector" (list $ $component) | nindent 6 }}
  endpoints:
    - port: metrics
      {{- with $.Values.serviceMonitor.interval }}
      interval: {{ quote . }}
      {{- end }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ quote $job }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- if .Values.backup.enabled }}
---
apiVersion: v1
kind: Service
metadata: {{- include "quord.metadata" (list . "backup" "-backup") | nindent 2 }}
spec:
  clusterIP: None
  selector: {{- include "quord.selector" (list . "backup") | nindent 4 }}
  ports:
    - { name: metrics, port: 2382 }
{{- end }}
{{- end }}

{{- if and (.Values.prometheusRule).enabled .Values.replicas }}
{{- $groups := list }}
{{- range $file, $job := dict "members" $jobs.member "policies" $jobs.member "backup" $jobs.backup }}
{{- if $job }}
{{- range ($.Files.Get (print "rules/" $file ".rules.yaml") | fromYaml).groups }}
{{- range .rules }}
{{- /* Each metric gets the job as a matcher, so that no release raises the alerts of another. */}}
{{- $scoped := regexReplaceAll `\b(up|(etcd|process|quord)_\w+)\b` .expr (printf "${1}{job=%q}" $job) }}
{{- $_ := set . "expr" (replace "}{" ", " $scoped) }}
{{- end }}
{{- $groups = append $groups . }}
{{- end }}
{{- end }}
{{- end }}
{{- $metadata := include "quord.metadata" (list . "member" "") | fromYaml }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- merge $metadata (pick .Values.prometheusRule "labels") | toYaml | nindent 2 }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
