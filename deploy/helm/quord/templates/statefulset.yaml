{{- $recovery := .Values.recovery | default dict }}
{{- $pod := include "quord.memberPod" . | fromYaml }}
{{- with $pod.Error }}{{ fail . }}{{ end }}
{{- $_ := merge $pod.metadata (dict "annotations" (dict "checksum/pod" (include "quord.podChecksum" .))) }}
{{- /* `helm template` prints no notes. */}}
{{- range include "quord.warnings" . | splitList "\n" | compact }}
# {{ . }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "quord.metadata" (list . "member" "") | nindent 2 }}
  annotations:
    quord/storage: {{ toJson .Values.storage | quote }}
    {{- if .Values.tls.enabled }}
    quord/certificates: {{ include "quord.certificateSource" . | quote }}
    {{- end }}
    {{- with include "quord.adopted" . }}
    quord/adopt: {{ quote . }}
    {{- end }}
    {{- with include "quord.restoreSource" . }}
    quord/restore: {{ quote . }}
    {{- end }}
spec:
  {{- with $recovery.survivor }}
  replicas: {{ min 1 $.Values.replicas }}
  ordinals: { start: {{ splitList "-" . | last }} }
  {{- else }}
  replicas: {{ int .Values.replicas }}
  {{- end }}
  serviceName: {{ include "quord.membersService" . }}
  # No member is ready before a quorum runs, so the pods cannot start one after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "quord.podSelector" (list . "member") | nindent 6 }}
  updateStrategy:
    {{- if $recovery.survivor }}
    # With the feature gate MaxUnavailableStatefulSet, a pod that is not ready uses up the default
    # of 1, and is never replaced. Without the gate, Kubernetes ignores the field.
    type: RollingUpdate
    rollingUpdate: { partition: 0, maxUnavailable: 2 }
    {{- else if eq (toString .Values.updateStrategy) "OnDelete" }}
    type: OnDelete
    {{- else }}
    type: RollingUpdate
    # Without this, a deleted pod may come back with the old settings.
    rollingUpdate: { partition: 0 }
    {{- end }}
  template: {{- toYaml $pod | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
