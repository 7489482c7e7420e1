{{/* Fills the empty volume of the only member from a backup. It refuses a volume that has data. */}}
{{- define "quord.restore" -}}
{{- $url := print (include "quord.scheme" .) "://$(POD_NAME)." (include "quord.membersDomain" .) ":2380" -}}
- name: restore
  {{- include "quord.container" . | nindent 2 }}
  command: [/usr/local/bin/quordutl, backup, restore]
  args:
    - {{ quote .Values.restore.from }}
    - {{ print "--at=" .Values.restore.at | quote }}
    - --data-dir=/var/lib/etcd/data
    - --name=$(POD_NAME)
    - --initial-advertise-peer-urls={{ $url }}
    - --initial-cluster=$(POD_NAME)={{ $url }}
    # Each restore gets a cluster id of its own, so that volumes of an earlier one are noticed.
    - --initial-cluster-token=$(POD_UID)
    {{- if .Values.backup.encryptionSecret }}
    - --encryption-key-file=/etc/quord/encryption/key
    {{- end }}
  env:
    - name: POD_NAME
      valueFrom: { fieldRef: { fieldPath: metadata.name } }
    - name: POD_UID
      valueFrom: { fieldRef: { fieldPath: metadata.uid } }
  {{- include "quord.backupCredentials" . | nindent 2 }}
  resources: {{- toYaml .Values.resources | nindent 4 }}
  volumeMounts:
    - { name: data, mountPath: /var/lib/etcd }
    {{- if .Values.backup.encryptionSecret }}
    - { name: encryption, mountPath: /etc/quord/encryption, readOnly: true }
    {{- end }}
    {{- with .Values.extraVolumeMounts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
