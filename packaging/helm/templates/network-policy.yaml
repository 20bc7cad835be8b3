{{- if .Values.networkPolicy }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "coterie.name" . }}
  {{- include "coterie.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "coterie.selector" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 6379}, {port: 9000}, {port: 8098}, {port: 7400}, {port: 7403}]
    - from:
        - podSelector:
            matchLabels: {{ include "coterie.selector" . }}
{{- end }}
