{{- if not .Values.credentials.secretName }}
{{- $name := include "coterie.credentials" . }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "coterie.metadata" . | nindent 2 }}
  annotations:
    # The volumes outlive the release, and the accounts in them have these passwords.
    helm.sh/resource-policy: keep
data:
  access-key: {{ dig "data" "access-key" (randAlphaNum 20 | upper | b64enc) $old | quote }}
  {{- range list "secret-key" "admin-password" "redis-password" }}
  {{ . }}: {{ dig "data" . (randAlphaNum 40 | b64enc) $old | quote }}
  {{- end }}
{{- end }}
