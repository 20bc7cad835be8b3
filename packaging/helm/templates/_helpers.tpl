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

{{/*
Returns minDomains. With fewer machines than this, each machine takes only one pod. During the drain
of one of three machines, more than three pods must fit on the other two, or the drain never ends.
A new number restarts the pods, so an update that adds or removes pods keeps the old one if it can.
*/}}
{{- define "coterie.machines" -}}
{{- $nodes := include "coterie.nodes" . | int }}
{{- $machines := min (gt $nodes 3 | ternary 2 3) .Values.initialNodes }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "coterie.name" .) }}
{{- if and (gt $nodes 3) (ne $nodes (dig "spec" "replicas" 0 $live | int)) }}
{{- range dig "spec" "template" "spec" "topologySpreadConstraints" list $live }}
{{- $machines = .minDomains | default $machines }}
{{- end }}
{{- end }}
{{- $machines }}
{{- end }}

{{/*
The command that replaces the unready pods, or nothing if there are none. An update waits for each
new pod, which cannot become ready alone. Kubernetes 1.35.0 to 1.35.3 replace no unready pod at all.
The command spares a pod that becomes ready, because a deletion ignores the disruption budget.
*/}}
{{- define "coterie.replaceUnready" -}}
{{- $unready := list }}
{{- range include "coterie.nodes" . | int | until }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" (include "coterie.name" $) .) }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True")) }}
{{- end }}
{{- if and $pod (not $isReady) }}
{{- $unready = append $unready $pod.metadata.name }}
{{- end }}
{{- end }}
{{- $kubectl := printf "kubectl -n %s" .Release.Namespace }}
{{- with $unready -}}
for pod in {{ join " " . }}; do {{ $kubectl }} wait --for=condition=Ready --timeout=60s pod/$pod || {{ $kubectl }} delete pod $pod; done
{{- end }}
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

{{/* Returns the number of each port of a pod, by its name. The settings may move ports, and open two more. */}}
{{- define "coterie.ports" -}}
{{- $ports := dict "redis" 6379 "s3" 9000 "http" 8098 "client" 7400 "peer" 7401 "gossip" 7402 "admin" 7403 }}
{{- $names := dict "redis.listen" "redis" "redis.sentinel_listen" "sentinel" "redis.replica_listen" "replica" "s3.listen" "s3" "http.listen" "http" }}
{{- range list "client" "peer" "gossip" "admin" }}
{{- $_ := set (set $names (print "listen." .) .) (print "doors." .) . }}
{{- end }}
{{- range include "coterie.arguments" (list "" .Values.settings) | fromYamlArray }}
{{- $setting := trimPrefix "--set=" . | splitn "=" 2 }}
{{- $port := regexFind ":[0-9]+$" $setting._1 | trimPrefix ":" }}
{{- if and $port (hasKey $names $setting._0) }}
{{- $_ := set $ports (get $names $setting._0) (int $port) }}
{{- end }}
{{- end }}
{{- toJson $ports }}
{{- end }}
