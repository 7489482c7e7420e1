{{/* Makes the survivor a new cluster. A second run, after a restart of the pod, loses nothing. */}}
{{- define "quord.takeover" -}}
- name: takeover
  {{- include "quord.container" . | nindent 2 }}
  command: [/usr/local/bin/quordutl, takeover]
  # The other pods have stopped by now. The Job of recovery.yaml has asked them before.
  args: [/var/lib/etcd/data, --force]
  resources: {{- toYaml .Values.resources | nindent 4 }}
  volumeMounts:
    - { name: data, mountPath: /var/lib/etcd }
{{- end }}
