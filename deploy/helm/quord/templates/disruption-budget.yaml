apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "quord.metadata" (list . "member" "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "quord.podSelector" (list . "member") | nindent 6 }}
