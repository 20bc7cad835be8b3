{{- $name := include "coterie.name" . }}
{{- $domain := include "coterie.domain" . }}
{{- $selector := include "coterie.selector" . }}
{{- $nodes := include "coterie.nodes" . | int }}
{{- $tls := .Values.tls }}
{{- $ports := include "coterie.ports" . | fromJson }}
{{- if not (or $tls.secretName .Values.insecure) }}
{{- fail "set tls.secretName (see docs/guides/containers.md), or insecure=true if you trust the network" }}
{{- end }}
{{- if and $tls.publicSecretName (not $tls.secretName) }}
{{- fail "tls.publicSecretName needs tls.secretName" }}
{{- end }}
{{- if and $nodes (lt $nodes (min 3 .Values.initialNodes)) }}
{{- fail "these nodes are too few for the cluster's copies; for a smaller cluster, set initialNodes" }}
{{- end }}
{{- /* Kubernetes would stop further pods without a look at those that are away already. */}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and (dig "status" "readyReplicas" 0 $live) $nodes (ne (int .Values.riskQuorum) .Release.Revision) }}
{{- $before := dig "spec" "replicas" 0 $live | int }}
{{- if gt (sub $before $nodes) 1 }}
{{- fail (printf "this update may cost the quorum: remove one pod at a time, or set riskQuorum=%d" .Release.Revision) }}
{{- end }}
{{- range $number := until $before }}
{{- $pod := printf "%s-%d" $name $number }}
{{- $isReady := false }}
{{- $status := lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" dict }}
{{- range dig "conditions" list $status }}
{{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True")) }}
{{- end }}
{{- if ne $isReady (lt $number $nodes) }}
{{- $leave := "let %[1]s leave the cluster first (run `cluster-admin leave %[1]s --yes` and `cluster-admin transfers --wait` in another pod, repeat this update when %[1]s is unready, and then delete the volume data-%[1]s)" }}
{{- $step := $isReady | ternary $leave "wait until %s is ready" }}
{{- $text := printf "this update may cost the quorum: %s, or set riskQuorum=%d" (printf $step $pod) $.Release.Revision }}
{{- with include "coterie.replaceUnready" $ }}
{{- $text = printf "%s. If the update mends the unready pods, run `%s` once it has begun, because Kubernetes may not replace them" $text . }}
{{- end }}
{{- fail $text }}
{{- end }}
{{- /* A pod is unready for a while after its start, although the autopilot may have joined it. */}}
{{- range ge $number $nodes | ternary (dig "containerStatuses" list $status) list }}
{{- $started := dig "state" "running" "startedAt" "" . | toDate "2006-01-02T15:04:05Z07:00" | unixEpoch }}
{{- if lt (sub (now | unixEpoch) $started) (add $.Values.dnsCacheSeconds 5) }}
{{- fail (printf "this update may cost the quorum: %s has just started and may be a member; try again in a minute, or set riskQuorum=%d" $pod $.Release.Revision) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- $members := list }}
{{- range until (int .Values.initialNodes) }}
{{- $members = append $members (printf "%s-%d.%s:%v" $name . $domain $ports.gossip) }}
{{- end }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $scheme := empty $tls.secretName | ternary "HTTP" "HTTPS" }}
{{- $secrets := dict "credentials" (include "coterie.credentials" .) "tls" $tls.secretName
      "public" $tls.publicSecretName "encryption" .Values.encryption.secretName }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "coterie.metadata" . | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ $nodes }}
  # No pod becomes ready alone. Updates still take one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ $selector }}
  template:
    metadata:
      labels: {{ merge (fromJson $selector) .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.stopDelaySeconds 60 }}
      # The nodes use whole names, so they need not try each search domain first.
      dnsConfig:
        options: [{name: ndots, value: "2"}]
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.zones }}
          labelSelector:
            matchLabels: {{ $selector }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.machines }}
          {{- if eq .Values.spread.machines "DoNotSchedule" }}
          minDomains: {{ include "coterie.machines" . }}
          {{- end }}
          # A tainted machine would count as one without pods.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{ $selector }}
      containers:
        - name: coterie
          {{- with .Values.image }}
          image: {{ required "set image.repository to the place of your image" .repository }}:{{ .tag | default $.Chart.AppVersion }}
          imagePullPolicy: {{ .pullPolicy }}
          {{- end }}
          args:
            - --config=/etc/coterie/cluster.toml
            - --set=cluster.name={{ $name }}
            - --set=cluster.initial_members={{ join "," $members }}
            - --set=advertise.host=$(POD).{{ $domain }}
            - --set=admin.allowed_hosts={{ $name }},{{ $service }},{{ $service }}.svc,{{ $service }}.svc.{{ .Values.clusterDomain }}
            - --set=node.stop_delay_s={{ .Values.stopDelaySeconds }}
            - --set=listen.insecure={{ .Values.insecure }}
            - --set=first_start.admin_password_file=/secrets/credentials/admin-password
            - --set=first_start.redis_password_file=/secrets/credentials/redis-password
            - --set=first_start.access_key_file=/secrets/credentials/access-key
            - --set=first_start.secret_key_file=/secrets/credentials/secret-key
            {{- with .Values.s3Buckets }}
            - --set=first_start.s3_buckets={{ join "," . }}
            {{- end }}
            {{- if (.Values.autopilot).join }}
            - --set=first_start.autopilot_join=true
            {{- end }}
            {{- if $secrets.tls }}
            - --set=tls.certificate=/secrets/tls/tls.crt
            - --set=tls.key=/secrets/tls/tls.key
            - --set=tls.authority=/secrets/tls/ca.crt
            {{- end }}
            {{- if $secrets.public }}
            - --set=tls.public_certificate=/secrets/public/tls.crt
            - --set=tls.public_certificate_key=/secrets/public/tls.key
            - --set=tls.public_ports={{ join "," $tls.publicPorts }}
            {{- end }}
            {{- if $secrets.encryption }}
            - --set=storage.key_file=/secrets/encryption/storage.key
            {{- end }}
            {{- include "coterie.arguments" (list "" .Values.settings) | indent 12 }}
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # Kubernetes 1.35 and later copy this label from the machine to the pod.
            - name: COTERIE__NODE__ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            # The tools use the following in `kubectl exec`.
            - {name: COTERIE_ADMIN, value: "$(POD).{{ $domain }}:{{ $ports.admin }}"}
            - {name: COTERIE_SEEDS, value: "$(POD).{{ $domain }}:{{ $ports.client }}"}
            - {name: COTERIE_USER, value: {{ dig "first_start" "admin_user" "root" .Values.settings | quote }}}
            - {name: COTERIE_PASSWORD_FILE, value: /secrets/credentials/admin-password}
            {{- if $secrets.tls }}
            - {name: COTERIE_TLS_AUTHORITY, value: /secrets/tls/ca.crt}
            {{- end }}
          ports:
            - {name: redis, containerPort: {{ $ports.redis }}}
            - {name: s3, containerPort: {{ $ports.s3 }}}
            - {name: http, containerPort: {{ $ports.http }}}
            - {name: client, containerPort: {{ $ports.client }}}
            - {name: peer, containerPort: {{ $ports.peer }}}
            - {name: gossip, containerPort: {{ $ports.gossip }}}
            - {name: gossip-udp, containerPort: {{ $ports.gossip }}, protocol: UDP}
            - {name: admin, containerPort: {{ $ports.admin }}}
            {{- range $port, $number := pick $ports "sentinel" "replica" }}
            - {name: {{ $port }}, containerPort: {{ $number }}}
            {{- end }}
          startupProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: {{ $scheme }}}
            initialDelaySeconds: {{ .Values.dnsCacheSeconds }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{ toJson .Values.resources }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - {name: {{ $volume }}, mountPath: /secrets/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- end }}
      volumes:
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret: {secretName: {{ quote $secret }}}
        {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
