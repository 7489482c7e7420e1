# The number of pods. Three members survive one failure, and five survive two. 0 stops all pods of
# the chart, and keeps the volumes.
replicas: 3

# The number of pods that belong to the cluster; 0 means all. To shrink by half or more, lower
# this number first, and `replicas` when the other pods are no longer ready.
members: 0

# With OnDelete, an upgrade restarts no member: a pod changes when you delete it.
updateStrategy: RollingUpdate

# The objects are named RELEASE-quord. These replace "quord", or the whole name. They cannot change
# after the installation.
nameOverride: ""
fullnameOverride: ""

# For members that another chart has started, as in docs/guides/bitnami.md: the serviceName and the
# matchLabels of its StatefulSet. They cannot change after the installation.
adopt:
  serviceName: ""
  selector: {}

# A published chart names the image that was published with it. The chart of a clone names an image
# that you must load into the nodes, or push to a registry of yours and name here.
image:
  repository: quord
  # By default "v" and the chart's version of quord.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The DNS domain of the Kubernetes cluster. It cannot change after the installation.
clusterDomain: cluster.local

# The volume of each member. Kubernetes does not let these values change after the installation.
storage:
  # Twice the quota, and 1 GB for the log, with a margin.
  size: 8Gi
  # By default the cluster's default class.
  className: ""

# The size of the database at which puts are refused.
quotaBytes: 2147483648

# For a cluster that several teams share: when space or memory runs short, the user that holds the
# most is refused first. One user can then fill only a part of the quota.
fairShares: false

# How long old values are kept. Set "0" if the application compacts, as Kubernetes does.
compactionRetention: 24h

# Near the quota, compact the oldest values ahead of their retention, so that writes go on.
compactOnLowSpace: true

# The ClusterID of `quordctl member list -w fields`, in quotes. With it, the members belong to no
# other cluster, and not even a new installation on lost volumes founds an empty one.
expectedClusterId: ""

# More flags and variables for the members.
extraArgs: []
extraEnv: []
# More files for the members and the backup, such as a key for JWTs or the authority of S3.
extraVolumes: []
extraVolumeMounts: []

# TLS on the client port and the peer port, where both sides show a certificate. Without
# `existingSecret` and `issuerRef`, the chart makes an authority and keeps it through upgrades.
tls:
  # It cannot change after the installation.
  enabled: true
  # How long the chart's certificates are valid. Its authority lasts a hundred years.
  days: 3650
  # Raise this number to renew all of the chart's certificates. The authority stays.
  generation: 0
  # More host names or IP addresses by which clients call the members.
  extraHosts: []
  # An authority of yours with which the chart signs, as {cert: PEM, key: PEM}. It is for
  # `helm template` and Argo CD, where the chart makes none, because it could not keep it.
  authority: {}
  # An issuer of cert-manager that writes ca.crt, such as {name: store-ca, kind: Issuer}. Whoever
  # may use it can become root or a member, so give it an authority that signs for nothing else.
  issuerRef: {}
  # Secrets of your own, each with ca.crt, tls.crt and tls.key. The first is for the members. The
  # second is for the backup and for quordctl in the pods, which otherwise use the first.
  existingSecret: ""
  existingAdminSecret: ""
  existingConsoleSecret: ""

# A Job gives these to `quordctl apply`. The first user turns authentication on.
auth:
  # shop: {readWrite: [shop/], read: [services/]}
  roles: {}
  # shop: {roles: [shop]} gets the secret RELEASE-quord-user-shop-tls. A user may also have:
  #   passwordSecret: NAME     a secret of yours with the entry `password`
  #   generatePassword: true   makes the secret RELEASE-quord-user-shop-password
  #   keepPassword: true       keeps a password that was set by hand; false removes it
  #   certificate: true        by default, only a user without a password gets one
  # A program that speaks JSON to /v3/, as Patroni does, needs a password and a certificate.
  # A blank entry is no user: write shop: {}. A user that you remove here is deleted, except root.
  users: {}
  # Also deletes the other users, and the roles and policies, that the values do not name.
  prune: false
  # For both Jobs of the chart.
  resources:
    requests: { cpu: 10m, memory: 64Mi }
    limits: { memory: 256Mi }
# shop: {prefix: shop/, maxBytes: 64MiB}
policies: {}

# The service for clients. Put the address of a load balancer into tls.extraHosts, too.
service:
  # NodePort or LoadBalancer; by default ClusterIP.
  type: ""
  annotations: {}
  nodePort: 0
  loadBalancerSourceRanges: []

# The account of all pods; by default the namespace's. It needs no rights.
serviceAccount:
  create: false
  name: ""
  annotations: {}

# Lets only members, and the Job of a recovery, reach the peer port.
# Each list is the `from` of an ingress rule.
networkPolicy:
  enabled: false
  # Who reaches the client port beside the chart's pods; by default all pods of the namespace.
  clientsFrom: []
  # Who reaches the metrics; by default everybody.
  metricsFrom: []

# For the Prometheus Operator, which may select these objects by their labels.
serviceMonitor:
  enabled: false
  interval: ""
  labels: {}
prometheusRule:
  enabled: false
  labels: {}

# A continuous backup to S3. Members do not found a cluster while the destination holds one.
backup:
  enabled: false
  # s3://bucket/prefix
  destination: ""
  # A secret with variables: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, and
  # AWS_ENDPOINT_URL for a server other than Amazon's. The members get them, too.
  credentialsSecret: ""
  # A secret whose entry `key` encrypts the backup.
  encryptionSecret: ""
  extraArgs: []
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }

# Begins the cluster with a backup or a snapshot, with the two secrets of `backup`. These values may
# stay: nothing is restored while a member has data, or while backup.destination has a backup.
restore:
  # s3://bucket/prefix
  from: ""
  # A revision or a time, as a string.
  at: latest
  # In place of `from`, a snapshot of etcd or quord: s3://bucket/file, or a path in extraVolumeMounts.
  snapshot: ""
  # More flags of `quordutl backup seed`, such as --timeline.
  extraArgs: []

# For a quorum that is lost for good. docs/guides/kubernetes.md has the three upgrades.
recovery:
  # The name of a pod that still has its data. Only this pod runs, unless another has later writes.
  survivor: ""
  # The survivor runs `quordutl takeover` before it starts, and so becomes a new cluster.
  takeover: false
  # The survivor starts with --force-new-cluster instead, which keeps the cluster id.
  force: false

# The web console. People sign in with their own users, so give them passwords in auth.users.
console:
  enabled: false
  # The https:// address at which an ingress shows the console.
  externalUrl: ""
  extraArgs: []
  resources:
    requests: { cpu: 10m, memory: 64Mi }
    limits: { memory: 256Mi }

# A member reads its memory limit, and refuses requests when it comes near.
resources:
  requests: { cpu: 100m, memory: 256Mi }
  limits: { memory: 1Gi }

# With `required`, two members never share a node, and a member without a node of its own waits.
antiAffinity: preferred
topologySpreadConstraints: []
priorityClassName: ""

# These count for all pods of the chart.
nodeSelector: {}
tolerations: []
podAnnotations: {}
podLabels: {}
# On OpenShift, which assigns the ids, set the three of them to null.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # Otherwise each start would open all files of the volume to the group.
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: { type: RuntimeDefault }
