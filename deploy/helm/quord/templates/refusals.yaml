{{/*
Changes that would harm a running cluster. `lookup` sees the cluster in `helm install` and
`helm upgrade`, but not in `helm template`, and `helm rollback` renders nothing.
*/}}

{{- $name := include "quord.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $replicas := int .Values.replicas }}
{{- $listed := include "quord.listed" . | int }}
{{- $restore := include "quord.restoreSource" . }}

{{- if and $replicas (gt $listed $replicas) }}
{{- fail "members cannot be more than replicas: each member needs a pod" }}
{{- end }}
{{- if and .Values.restore.from .Values.restore.snapshot }}
{{- fail "set either restore.from or restore.snapshot" }}
{{- end }}
{{- if and (hasPrefix "s3://" $restore) (not .Values.backup.credentialsSecret) }}
{{- fail "a restore from S3 needs backup.credentialsSecret" }}
{{- end }}
{{- range $user, $settings := include "quord.users" . | fromJson }}
{{- if not (include "quord.hasRoot" $) }}
{{- fail "auth.users needs tls.enabled, and tls.existingAdminSecret beside tls.existingSecret: the chart's own pods sign in with root's certificate" }}
{{- end }}
{{- if and (hasKey $settings "keepPassword") (or $settings.passwordSecret $settings.generatePassword) }}
{{- fail (printf "the user %q gets its password from a secret, so leave out its keepPassword" $user) }}
{{- end }}
{{- range $settings.roles }}
{{- if not (or (eq . "root") (hasKey (include "quord.withoutNulls" $.Values.auth.roles | fromJson) .)) }}
{{- fail (printf "the user %q has the role %q, which is not in auth.roles" $user .) }}
{{- end }}
{{- end }}
{{- end }}
{{- if hasKey ((.Values.auth).roles | default dict) (include "quord.markRole" .) }}
{{- fail (printf "auth.roles cannot have the role %s, which the chart gives to all its users. Choose another name" (include "quord.markRole" .)) }}
{{- end }}
{{- if and (.Values.prometheusRule).enabled (not (.Values.serviceMonitor).enabled) }}
{{- fail "prometheusRule needs serviceMonitor.enabled, which names the jobs that the rules read" }}
{{- end }}
{{- $settings := .Values.extraArgs | default list }}
{{- range .Values.extraEnv }}
{{- $settings = append $settings (print .name "=" .value) }}
{{- end }}
{{- range $settings }}
{{- if and (regexMatch "^(--?force-new-cluster|ETCD_FORCE_NEW_CLUSTER)(=|$)" .) (not (regexMatch "(?i)=(0|f|false)$" .)) }}
{{- fail "every pod would get --force-new-cluster at every start, and throw the others out. Use recovery.survivor, as \"A lost quorum\" in docs/guides/kubernetes.md shows" }}
{{- end }}
{{- end }}
{{- if gt (list .Values.tls.existingSecret .Values.tls.issuerRef .Values.tls.authority | compact | len) 1 }}
{{- fail "set either tls.existingSecret, tls.issuerRef or tls.authority" }}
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

{{- /* A pod with another authority cannot reach the others, and the upgrade would stop at it. */}}
{{- $source := include "quord.certificateSource" . }}
{{- $oldSource := dig "metadata" "annotations" "quord/certificates" $source $statefulSet }}
{{- if and .Values.tls.enabled (ne $source $oldSource) }}
{{- $old := "" }}
{{- range $statefulSet.spec.template.spec.volumes }}
{{- if eq .name "member-tls" }}
{{- $old = lookup "v1" "Secret" $namespace .secret.secretName | dig "data" "ca.crt" "" }}
{{- end }}
{{- end }}
{{- $new := "" }}
{{- if .Values.tls.existingSecret }}
{{- $new = lookup "v1" "Secret" $namespace .Values.tls.existingSecret | dig "data" "ca.crt" "" }}
{{- else if not .Values.tls.issuerRef }}
{{- $new = lookup "v1" "Secret" $namespace (print $name "-ca") | dig "data" "tls.crt" "" }}
{{- end }}
{{- if or (not $new) (ne (b64dec $new | nospace) (b64dec $old | nospace)) }}
{{- fail (printf "the members have their certificate from %s. One from %s may have another authority, which would split the cluster and shut its clients out. Keep the values of tls, or name a secret with the same ca.crt. To change all the same, run `kubectl annotate statefulset %s --namespace %s quord/certificates-`, upgrade, and delete all pods at once" $oldSource $source $name $namespace) }}
{{- end }}
{{- end }}

{{- $recovery := .Values.recovery | default dict }}
{{- $survivor := $recovery.survivor | default "" }}
{{- if and $recovery.force (not $survivor) }}
{{- fail "recovery.force needs recovery.survivor" }}
{{- end }}
{{- if and $recovery.takeover (or (not $survivor) $recovery.force .Values.expectedClusterId) }}
{{- fail "recovery.takeover needs recovery.survivor. It makes a cluster with a new id, so unset expectedClusterId and recovery.force" }}
{{- end }}
{{- if $survivor }}
{{- if not (regexMatch (printf "^%s-[0-%d]$" $name (sub $listed 1)) $survivor) }}
{{- fail (printf "recovery.survivor must be one of the members' pods, such as %s-0" $name) }}
{{- end }}
{{- if semverCompare "<1.27.0-0" .Capabilities.KubeVersion.Version }}
{{- fail "recovery.survivor needs Kubernetes 1.27: an older one would run the first pod in its place" }}
{{- end }}
{{- range until $listed }}
{{- $pod := print $name "-" . }}
{{- if and (ne $pod $survivor) (include "quord.isReady" (list $ .)) }}
{{- fail (printf "%s is ready, so the cluster has its quorum, and needs no recovery.survivor" $pod) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Kubernetes starts further pods before it replaces the one that has the flag. */}}
{{- $forcing := print $name "-" (dig "spec" "ordinals" "start" 0 $statefulSet) }}
{{- range dig "spec" "template" "spec" "initContainers" list $statefulSet }}
{{- if and (eq .name "takeover") (ne $survivor $forcing) }}
{{- fail (printf "%s would take over again at a restart, and leave the others behind. First upgrade with only recovery.takeover=false" $forcing) }}
{{- end }}
{{- end }}
{{- range dig "spec" "template" "spec" "containers" list $statefulSet }}
{{- if and (has "--force-new-cluster" (.args | default list)) (ne $survivor $forcing) }}
{{- fail (printf "%s still has --force-new-cluster, and a restart would throw the others out. First upgrade with only recovery.force=false" $forcing) }}
{{- end }}
{{- end }}

{{- /* Under another name, helm would replace the members by empty ones. */}}
{{- $file := lookup "v1" "ConfigMap" $namespace (print $name "-members") }}
{{- if .Release.IsUpgrade }}
{{- $selector := include "quord.selector" (list . "member") | fromYaml }}
{{- $files := list $file }}
{{- if not $file }}{{ $files = (lookup "v1" "ConfigMap" $namespace "").items }}{{ end }}
{{- range $files }}
{{- $labels := pick (.metadata.labels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" }}
{{- $isOwn := deepEqual (omit $labels "app.kubernetes.io/name") (omit $selector "app.kubernetes.io/name") }}
{{- $isOwn = and $isOwn (hasSuffix "-members" .metadata.name) (eq (dig "metadata" "annotations" "quord/chart" $.Chart.Name .) $.Chart.Name) }}
{{- if and $isOwn (not (and $file (deepEqual $labels $selector))) }}
{{- fail (printf "nameOverride and fullnameOverride cannot change: the volumes belong to %s" (trimSuffix "-members" .metadata.name)) }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
The API server would refuse this only after the services have lost their pods. The selector itself
is not compared, because a post-renderer may have changed it.
*/}}
{{- if and $statefulSet (ne (include "quord.adopted" .) (dig "metadata" "annotations" "quord/adopt" "" $statefulSet)) }}
{{- fail (printf "adopt cannot change: the StatefulSet %s has the serviceName %s and the selector %s. If it belongs to another chart, see docs/guides/bitnami.md" $name $statefulSet.spec.serviceName (toJson $statefulSet.spec.selector.matchLabels)) }}
{{- end }}

{{- $isNewRestore := and $restore (ne $restore (dig "metadata" "annotations" "quord/restore" "" $statefulSet)) }}
{{- if and $isNewRestore $statefulSet }}
{{- range until $listed }}
{{- if include "quord.isReady" (list $ .) }}
{{- fail (printf "%s-%d is ready, and a restore replaces no data. Install under another name, or uninstall and delete all claims data-%s-N, if you no longer need their data" $name . $name) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The volume claims outlive `helm uninstall`, and the members file does not. */}}
{{- $lines := dig "data" "members" "" $file | splitList "\n" | compact }}
{{- if and $listed (or $isNewRestore (not $lines)) }}
{{- $hasListedClaim := false }}
{{- range $ordinal := until 9 }}
{{- $claim := print "data-" $name "-" $ordinal }}
{{- if lookup "v1" "PersistentVolumeClaim" $namespace $claim }}
{{- if lt $ordinal $listed }}
{{- $hasListedClaim = true }}
{{- else if $restore }}
{{- fail (printf "a restore needs new volumes, but %s exists: the old members would run beside the restored one. Install under another name, or uninstall and delete all claims data-%s-N, if you no longer need their data. If the restore is already done, leave its values out" $claim $name) }}
{{- else if not $hasListedClaim }}
{{- fail (printf "no listed pod has a volume, so they would found a second cluster beside %s. Install with as many members as the old cluster had, at least replicas=%d. For an empty cluster, use another name, or delete all claims data-%s-N" $claim (add1 $ordinal) $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if $lines }}
{{- if not (hasPrefix (first $lines) (include "quord.members" $)) }}
{{- fail (printf "tls.enabled and clusterDomain cannot change, because the members know each other by URLs such as %s" (first $lines)) }}
{{- end }}

{{- /*
Kubernetes stops the surplus pods at once, before the members read the shorter list. The pods that
stay must therefore be a majority of today's voters. A pod that has left the list still votes
while it is ready. A pod that does not exist is about to be made, and counts as up.
*/}}
{{- $pods := max (len $lines) (dig "spec" "replicas" 0 $statefulSet) | int }}
{{- $voters := 0 }}
{{- $staying := 0 }}
{{- $leaving := list }}
{{- range $ordinal := until $pods }}
{{- $pod := lookup "v1" "Pod" $namespace (print $name "-" $ordinal) }}
{{- $isReady := include "quord.isReady" (list $ $ordinal) }}
{{- if or (lt $ordinal (len $lines)) $isReady }}
{{- $voters = add1 $voters }}
{{- if and (lt $ordinal $replicas) (or $isReady (not $pod)) }}{{ $staying = add1 $staying }}{{ end }}
{{- if ge $ordinal $replicas }}{{ $leaving = append $leaving (print $name "-" $ordinal) }}{{ end }}
{{- end }}
{{- end }}
{{- if and $replicas (lt $replicas $pods) (le (mul 2 $staying) $voters) }}
{{- fail (printf "replicas=%d would lose the quorum: %d of %d voters would be up. First upgrade with replicas=%d and members=%d, and wait until only the first %d of the pods are ready. Then lower replicas" $replicas $staying $voters $pods $replicas $replicas) }}
{{- end }}

{{- /*
Kubernetes restarts outdated pods from the last to the first. It waits for the pods above the next
one, but not for those below it, and not for surplus ones.
*/}}
{{- if and (not $survivor) (ne (toString .Values.updateStrategy) "OnDelete") }}
{{- $down := $leaving }}
{{- range $ordinal := until (min $replicas (len $lines) | int) }}
{{- $pod := print $name "-" $ordinal }}
{{- if not (include "quord.isReady" (list $ $ordinal)) }}
{{- $down = append $down $pod }}
{{- else if and $down (le (mul 2 (sub $voters (add1 (len $down)))) $voters) (include "quord.isOutdated" (list $ $ordinal)) }}
{{- $advice := "Upgrade when all pods are ready. If this upgrade is the fix, add --set updateStrategy=OnDelete, which restarts nothing, and then delete the pods that are down" }}
{{- if $leaving }}{{ $advice = "Lower replicas in an upgrade of its own" }}{{ end }}
{{- fail (printf "this upgrade would lose the quorum: it restarts %s while the cluster lacks %s. %s" $pod (join " and " $down) $advice) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Pods that have lost their volumes, and list only each other, would found a second cluster. */}}
{{- if lt $listed (len $lines) }}
{{- $hasData := false }}
{{- range $ordinal := until $listed }}
{{- if include "quord.isReady" (list $ $ordinal) }}{{ $hasData = true }}{{ end }}
{{- end }}
{{- if not $hasData }}
{{- fail "the list of members cannot get shorter while none of the pods that stay is ready: they may be empty, and would found a second cluster" }}
{{- end }}
{{- end }}
{{- end }}
