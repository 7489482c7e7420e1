{{- /*
A recovery stops all pods but the survivor. This hook runs before that, and fails the upgrade if the
others still have a quorum, or if one has writes that the survivor lacks. Without a quorum, no write
is acknowledged after the comparison.
*/}}
{{- with $survivor := (.Values.recovery).survivor }}
{{- $name := include "quord.name" $ }}
{{- $live := lookup "apps/v1" "StatefulSet" $.Release.Namespace $name }}
{{- $first := print $name "-" (dig "spec" "ordinals" "start" 0 $live) }}
{{- $isAlone := and (eq $first $survivor) (eq (dig "spec" "replicas" 0 $live | int) 1) }}
{{- if not $isAlone }}
{{- $metadata := include "quord.metadata" (list $ "recovery" "-compare") | fromYaml }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- toYaml $metadata | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-2"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata: {{- include "quord.podMetadata" (list $ "recovery") | nindent 6 }}
    spec:
      {{- include "quord.podSpec" $ | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: compare
          {{- include "quord.container" $ | nindent 10 }}
          command: [/usr/local/bin/quordutl, takeover]
          args:
            - {{ include "quord.scheme" $ }}://{{ $survivor }}.{{ include "quord.membersDomain" $ }}:2380
            - --dry-run
            {{- if $.Values.tls.enabled }}
            - --certs=/etc/quord/member-tls
            {{- end }}
          resources: {{- toYaml (($.Values.auth).resources | default dict) | nindent 12 }}
          {{- if $.Values.tls.enabled }}
          volumeMounts: {{- include "quord.certificateMount" "member" | nindent 12 }}
      volumes: {{- include "quord.certificateVolume" (list $ "member") | nindent 8 }}
          {{- end }}
{{- end }}
{{- end }}
