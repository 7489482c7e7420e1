{{- /*
Members that have all lost their volumes look like new ones. So they found a cluster only while the
name of this Job's pod resolves. That needs the Job, which ends when a cluster answers, and the
Service, which the first upgrade after that deletes.

The Service is a hook, because `helm rollback` brings back all other objects, and runs the Job again.
Where helm cannot see the cluster, it is no hook, and the Job's name changes only with its pod.

A missing Job was either deleted after its end, or never made. An empty ConfigMap, the marker, tells
which: it exists from the start of a revision that may found until Helm completes a revision. Helm's
own records could tell that too, but may be in another namespace, as under Flux.
*/}}
{{- $name := include "quord.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $service := lookup "v1" "Service" $namespace (print $name "-founding") }}
{{- $state := include "quord.foundingState" . }}
{{- if eq $state "unknown" }}
{{- fail (printf "no member is ready, and after the failure of helm the chart cannot tell whether a cluster has existed. Run `helm uninstall %s --namespace %s`, which keeps the volumes, and install again: if all volumes are empty, the members then found a new cluster. If a cluster has lost its data, see \"Restoring\" in docs/guides/kubernetes.md" .Release.Name $namespace) }}
{{- end }}
{{- $isDue := eq $state "due" }}

{{- if or $isDue $service }}
apiVersion: v1
kind: Service
metadata:
  {{- include "quord.metadata" (list . "founding" "-founding") | nindent 2 }}
  annotations:
    quord/replicas: {{ int .Values.replicas | quote }}
    {{- if include "quord.seesCluster" . }}
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation{{ if not $isDue }},hook-succeeded{{ end }}
    {{- end }}
spec:
  # The name must end with the pod's readiness. With publishNotReadyAddresses, Kubernetes can keep
  # the address of a finished pod, and members without volumes would found a second cluster.
  clusterIP: None
  selector: {{- include "quord.selector" (list . "founding") | nindent 4 }}
{{- end }}

{{- if and $isDue .Values.replicas }}
{{- $pod := include "quord.foundingPod" . }}
{{- $run := list .Release.Revision $pod }}
{{- /* Helm would adopt a finished Job of the same name that an earlier installation has left. */}}
{{- range include "quord.foundingJobs" . | fromJsonArray }}{{ $run = append $run .metadata.uid }}{{ end }}
{{- $job := print (trunc 48 $name) "-found-" (toJson $run | sha256sum | trunc 8) }}
---
{{- $metadata := include "quord.metadata" (list . "founding" "") | fromYaml }}
{{- $_ := set $metadata "annotations" (dict "quord/revision" (toString .Release.Revision)) }}
apiVersion: batch/v1
kind: Job
metadata: {{- set $metadata "name" $job | toYaml | nindent 2 }}
spec:
  backoffLimit: 100
  template: {{- $pod | nindent 4 }}
{{- end }}

{{- $marker := lookup "v1" "ConfigMap" $namespace (print $name "-founding") }}
{{- $deletion := "before-hook-creation,hook-succeeded" }}
{{- if and $isDue (include "quord.seesCluster" .) }}
{{- if not $marker }}{{ include "quord.foundingMarker" (list . "pre-install,pre-upgrade" "before-hook-creation") }}{{ end }}
{{- include "quord.foundingMarker" (list . "post-install,post-upgrade" $deletion) }}
{{- else if $marker }}
{{- include "quord.foundingMarker" (list . "pre-install,pre-upgrade" $deletion) }}
{{- end }}
