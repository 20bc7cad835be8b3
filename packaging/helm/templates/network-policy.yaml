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
    - ports:
        {{- range omit (include "coterie.ports" . | fromJson) "peer" "gossip" }}
        - {port: {{ . }}}
        {{- end }}
    - from:
        - podSelector:
            matchLabels: {{ include "coterie.selector" . }}
{{- end }}
