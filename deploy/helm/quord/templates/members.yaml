apiVersion: v1
kind: ConfigMap
metadata: {{- include "quord.metadata" (list . "member" "-members") | nindent 2 }}
data:
  members: |
    {{- include "quord.members" . | trim | nindent 4 }}
