apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quord.metadata" (list . "member" "-members") | nindent 2 }}
  # One release may have this chart several times, under aliases.
  annotations: { quord/chart: {{ quote .Chart.Name }} }
data:
  members: |
    {{- include "quord.members" . | trim | nindent 4 }}
