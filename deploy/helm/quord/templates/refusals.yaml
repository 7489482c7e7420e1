{{/*
Changes that would harm a running cluster. `lookup` sees the cluster in `helm install` and
`helm upgrade`, but not in `helm template`, and `helm rollback` renders nothing.
*/}}
{{- $name := include "quord.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $replicas := int .Values.replicas }}

{{- if gt (int .Values.members) $replicas }}
{{- fail "members cannot be more than replicas: each member needs a pod" }}
{{- end }}
{{- if and .Values.restore.from (or (ne $replicas 1) (not .Values.backup.credentialsSecret)) }}
{{- fail "restore.from needs backup.credentialsSecret and replicas=1; grow the cluster afterwards" }}
{{- end }}
{{- if regexMatch "(?i)force.new.cluster" (list .Values.extraArgs .Values.extraEnv | toJson) }}
{{- fail "every pod would get --force-new-cluster at every start, and throw the others out. Scale the StatefulSet to 0, run one pod with the flag once on the survivor's volume, and scale back" }}
{{- end }}
{{- if .Values.restore.from }}
{{- range untilStep 1 9 1 }}
{{- $claim := print "data-" $name "-" . }}
{{- if lookup "v1" "PersistentVolumeClaim" $namespace $claim }}
{{- fail (printf "restore.from needs new volumes, but %s exists: the old members would run beside the restored one" $claim) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .Values.tls.existingSecret .Values.tls.issuerRef }}
{{- fail "set either tls.existingSecret or tls.issuerRef" }}
{{- end }}
{{- if and .Values.console.enabled .Values.tls.enabled .Values.tls.existingSecret (not .Values.tls.existingConsoleSecret) }}
{{- fail "with tls.existingSecret, the console needs tls.existingConsoleSecret" }}
{{- end }}
{{- if and .Values.console.enabled (not .Values.tls.enabled) (not .Values.console.externalUrl) }}
{{- fail "without TLS, the console needs console.externalUrl and an ingress that has TLS" }}
{{- end }}

{{- $statefulSet := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $storage := dig "metadata" "annotations" "quord/storage" "" $statefulSet }}
{{- /* The API server would refuse this, too, but only after helm has changed the members file. */}}
{{- if and $storage (ne $storage (toJson .Values.storage)) }}
{{- fail (printf "a StatefulSet's storage cannot change from %s. Resize each volume claim, run `kubectl delete statefulset %s --namespace %s --cascade=orphan`, which leaves the pods running, and upgrade again" $storage $name $namespace) }}
{{- end }}

{{- with (lookup "v1" "ConfigMap" $namespace (print $name "-members")).data }}
{{- $lines := .members | trim | splitList "\n" }}
{{- if not (hasPrefix (first $lines) (include "quord.members" $)) }}
{{- fail (printf "tls.enabled and clusterDomain cannot change, because the members know each other by URLs such as %s" (first $lines)) }}
{{- end }}

{{- /*
Kubernetes stops the surplus pods at once, before the members read the shorter list. The pods that
stay must therefore be a majority of today's voters. A pod that has left the list still votes
while it is ready. A pod that does not exist is about to be made, and counts as up.
*/}}
{{- $pods := max (len $lines) (dig "spec" "replicas" 0 $statefulSet) | int }}
{{- if lt $replicas $pods }}
{{- $voters := 0 }}
{{- $staying := 0 }}
{{- range $ordinal := until $pods }}
{{- $pod := lookup "v1" "Pod" $namespace (print $name "-" $ordinal) }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if eq .type "Ready" }}{{ $isReady = eq .status "True" }}{{ end }}
{{- end }}
{{- if or (lt $ordinal (len $lines)) $isReady }}
{{- $voters = add1 $voters }}
{{- if and (lt $ordinal $replicas) (or $isReady (not $pod)) }}{{ $staying = add1 $staying }}{{ end }}
{{- end }}
{{- end }}
{{- if le (mul 2 $staying) $voters }}
{{- fail (printf "replicas=%d would lose the quorum: %d of %d voters would be up. First upgrade with replicas=%d and members=%d, and wait until only the first %d of the pods are ready. Then lower replicas" $replicas $staying $voters $pods $replicas $replicas) }}
{{- end }}
{{- end }}

{{- /* Pods that have lost their volumes, and list only each other, would found a second cluster. */}}
{{- $listed := include "quord.members" $ | trim | splitList "\n" | len }}
{{- if lt $listed (len $lines) }}
{{- $hasData := false }}
{{- range $ordinal := until $listed }}
{{- range lookup "v1" "Pod" $namespace (print $name "-" $ordinal) | dig "status" "conditions" list }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $hasData = true }}{{ end }}
{{- end }}
{{- end }}
{{- if not $hasData }}
{{- fail "the list of members cannot get shorter while none of the pods that stay is ready: they may be empty, and would found a second cluster" }}
{{- end }}
{{- end }}
{{- end }}
