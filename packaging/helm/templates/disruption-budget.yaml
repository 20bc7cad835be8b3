apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "coterie.name" . }}
  {{- include "coterie.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "coterie.selector" . }}
