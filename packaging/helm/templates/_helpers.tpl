{{- define "coterie.name" -}}
{{- $name := contains "coterie" .Release.Name | ternary .Release.Name (print .Release.Name "-coterie") -}}
{{- $name | trunc 50 | trimSuffix "-" -}}
{{- end }}

{{/* The DNS name of a pod is POD.DOMAIN. */}}
{{- define "coterie.domain" -}}
{{ include "coterie.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "coterie.nodes" -}}
{{ kindIs "invalid" .Values.nodes | ternary .Values.initialNodes .Values.nodes }}
{{- end }}

{{- define "coterie.credentials" -}}
{{ .Values.credentials.secretName | default (print (include "coterie.name" .) "-credentials") }}
{{- end }}

{{- define "coterie.selector" -}}
{{ dict "app.kubernetes.io/name" "coterie" "app.kubernetes.io/instance" .Release.Name | toJson }}
{{- end }}

{{- define "coterie.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "coterie.selector" . | fromJson | toYaml | nindent 2 }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Takes a prefix and nested settings, and writes an argument --set for each setting. */}}
{{- define "coterie.arguments" -}}
{{- range $key, $value := last . }}
{{- $name := print (first $) $key }}
{{- if kindIs "map" $value }}
{{- include "coterie.arguments" (list (print $name ".") $value) }}
{{- else if not (kindIs "invalid" $value) }}
- {{ printf "--set=%s=%s" $name (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
{{- end }}
{{- end }}
{{- end }}
