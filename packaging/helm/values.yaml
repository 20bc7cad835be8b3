# docs/guides/containers.md has the steps.

image:
  # Required: the place to which you have pushed the image.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of pods that make the new cluster. Leave it as it is afterwards.
initialNodes: 3
# The number of pods, once the cluster grows or shrinks. The default is initialNodes.
nodes: null
# With `join`, added pods become members by themselves, and a pod with a new volume recovers.
# This counts only at the installation. Later, use `cluster-admin autopilot set --join on`.
autopilot:
  join: false
# Allows one update while pods are unready, for example to mend a bad setting. Set it to the number in Helm's error.
# Then delete the unready pods with the command that Helm prints, because Kubernetes may not replace them.
riskQuorum: 0

# The first start makes these accounts. Later, `cluster-admin user` changes them.
credentials:
  # A secret with admin-password, redis-password, access-key and secret-key. Without it, the chart makes
  # random ones. Argo CD and `helm template` need it, because they would make new ones each time.
  secretName: ""
# The first start also makes these buckets.
s3Buckets: []

tls:
  # A secret with tls.crt, tls.key and ca.crt for all nodes. Required, unless `insecure` is true.
  secretName: ""
  # A secret with tls.crt and tls.key from a public authority, and the ports that use it.
  publicSecretName: ""
  publicPorts: [redis, s3, http]
# Lets the nodes run without TLS. Clients must still log in, but only the network policy protects
# the ports between the nodes.
insecure: false
# Opens the ports between the nodes only to the pods of this release.
networkPolicy: true

encryption:
  # A secret with storage.key, for encryption at rest.
  secretName: ""

# Any settings of docs/reference/configuration.md. They replace those of the chart. For example:
#   log: {format: json}
#   bucket: {locks: {kind: linearizable}}
#   redis: {sentinel_listen: "0.0.0.0:26379"}     # the services and the network policy follow such ports
settings: {}

persistence:
  size: 10Gi
  storageClass: ""
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

service:
  type: ClusterIP
  annotations: {}
clusterDomain: cluster.local

# A new pod stays unready for this long, because the other nodes may still get its old address from
# the DNS. No further pod must stop meanwhile. CoreDNS usually keeps answers for 30 seconds.
dnsCacheSeconds: 30
# A pod that is told to stop serves for this long, so that services and balancers leave it first.
stopDelaySeconds: 5

# With DoNotSchedule, a pod waits until it can be placed evenly. For zones, all machines then need
# the label topology.kubernetes.io/zone. With fewer than three machines, use ScheduleAnyway.
spread:
  zones: ScheduleAnyway
  machines: DoNotSchedule
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # Otherwise each start would open the node's private files to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
