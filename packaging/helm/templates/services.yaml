{{- $ports := include "coterie.ports" . | fromJson -}}
# Clients use this service. It leads only to ready pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coterie.name" . }}
  {{- include "coterie.metadata" . | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ include "coterie.selector" . }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: s3, port: 9000, targetPort: s3}
    - {name: http, port: 8098, targetPort: http}
    {{- if eq .Values.service.type "ClusterIP" }}
    - {name: client, port: 7400, targetPort: client}
    - {name: admin, port: 7403, targetPort: admin}
    {{- range $port, $number := pick $ports "sentinel" "replica" }}
    - {name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }}}
    {{- end }}
    {{- end }}
---
# This service gives each pod its name. The nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coterie.name" . }}-nodes
  {{- include "coterie.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "coterie.selector" . }}
  ports:
    - {name: redis, port: {{ $ports.redis }}, targetPort: redis}
    - {name: client, port: {{ $ports.client }}, targetPort: client}
    - {name: peer, port: {{ $ports.peer }}, targetPort: peer}
    - {name: gossip, port: {{ $ports.gossip }}, targetPort: gossip}
    - {name: admin, port: {{ $ports.admin }}, targetPort: admin}
    {{- range $port, $number := pick $ports "sentinel" "replica" }}
    - {name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }}}
    {{- end }}
