# Every value of the chart, with its default. docs/operations/helm.md has the procedures.

# The name of the Service, and the beginning of all other names. Empty = the release's name. It cannot change after the installation.
# Set it if this chart is a dependency, because the parent's objects may have the release's name.
fullnameOverride: ""

# For the `condition` of a parent chart's dependency.
enabled: true

image:
  repository: localhost/cluster
  # Empty = the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  # The names of Secrets.
  pullSecrets: []

# Has no effect, because there is only one set of defaults.
defaults: ""

# true or null = clients see one Redis server. false = they see a Redis Cluster.
standalone: null

# The shards of a new cluster; null = 1. Set it again after `cluster reshard`, because the shards divide the log's part of each volume.
shards: null

# Further settings of all nodes, in the syntax of hocon/reference.conf. They override those that the chart derives.
# They are stored in a ConfigMap, so write a secret as ${VARIABLE}, and put the variable into environmentSecret.
# Jobs do not read them, so give the archive's address in `archive`, and its keys as variables such as AWS_ACCESS_KEY_ID.
settings: ""

# A Secret whose keys become environment variables of nodes and Jobs, such as AWS_ACCESS_KEY_ID.
environmentSecret: ""

# A Secret whose keys become files in /etc/cluster-files of nodes and Jobs, such as Google's credentials.
filesSecret: ""

# The nodes that hold the replicas and elect the leaders.
voters:
  count: 3
  # The request. There is no limit, because a throttled leader loses elections.
  cpu: 500m
  # Both the request and the limit, in Mi or Gi. The node plans with nine tenths, and leaves the rest to the kernel's socket buffers.
  memory: 2Gi
  # The size of each volume, in Gi or Ti. A quarter of it is for the log that an absent replica, a change feed or the archive still needs.
  storage: 32Gi
  # Empty = the default class.
  storageClass: ""
  # true = no two of these pods share a machine. false = they share one only if they must.
  separateMachines: false
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}
  # Further settings of these nodes only.
  settings: ""
  # true = an upgrade restarts no voter, and a pod gets the new values when you delete it. For mending a voter that is down.
  manualRestarts: false

# The nodes that follow the shards without a vote (docs/operations/nodes.md). The values mean the same as those of the voters.
readers:
  count: 0
  # They follow only the shards of these databases. Empty = all.
  databases: []
  # true = they answer reads from their own copies, and refuse writes. false = they do so only after a client has sent READONLY.
  readOnly: true
  cpu: 500m
  memory: 2Gi
  storage: 32Gi
  storageClass: ""
  separateMachines: false
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}
  settings: ""

# The ACL rules of each user. The chart generates the passwords, and adds the users admin and prometheus.
# Clients that send only a password are the user default. Empty rules remove a user, or turn default off.
users:
  default: "~* &* +@all -@admin"

# A Secret of your own in place of the generated one. It needs the keys secret, users.acl, password-admin, password-prometheus and
# metrics-user, whose value is "prometheus". `users` is then ignored.
credentialsSecret: ""

# Encrypts all three ports. Change `enabled` only while `stopped` is true, because nodes with and without TLS cannot connect.
tls:
  enabled: true
  # How long a generated certificate lasts. An upgrade renews it once half of that time has passed.
  days: 730
  # A Secret of your own, with the keys tls.crt, tls.key and ca.crt. The certificate's first DNS name must be cluster.internal.
  secret: ""

# The continuous backup (docs/operations/backup.md). Set either url or claim.
archive:
  # An object store, such as "s3://BUCKET/PREFIX?region=eu-west-1". For a folder, set claim.
  url: ""
  # A ReadWriteMany volume claim that runAsUser may write to.
  claim: ""
  # How long a state can be restored, such as 30d. null = 7d.
  keepFor: null
  # The public age keys to encrypt to. Empty = no encryption.
  recipients: []
  # After a restore: the ids of the clusters that this one replaces.
  replaces: []

# Both need the Prometheus Operator.
monitoring:
  podMonitor: false
  alerts: false
  # The labels by which your Prometheus selects them.
  labels: {}

networkPolicy:
  enabled: true
  # Who may reach the client and HTTP ports, as the `from` of a NetworkPolicy. Include Prometheus. Empty = anyone.
  clients: []

# The annotations of the pods' ServiceAccount, such as the role that may use the archive.
serviceAccountAnnotations: {}

# Further labels of the pods of nodes and Jobs, such as azure.workload.identity/use.
podLabels: {}

# The priority class of those pods.
priorityClassName: ""

# The user and group of those pods, and of their volumes. Choose it at the installation. assigned = the platform does, as OpenShift.
runAsUser: 1654

# true = the nodes listen on IPv6 and IPv4. Set it if the pods' first address is IPv6. false = only on IPv4.
ipv6: false

clusterDomain: cluster.local

# true = no node runs, and the volumes stay.
stopped: false

# true = the voters found a new cluster if all their volumes are empty. false = they wait for a node that has data, also for a reader.
bootstrap: true

# For `helm template` only (docs/operations/helm.md).
job:
  # verify, repair, report, recover, restore, restore-keys, plan-restore, list-archive or verify-archive.
  task: ""
  # The pods on whose volumes the task runs. Empty = all, for verify.
  pods: []
  # Further arguments of the task's verb.
  args: []
  # A Secret whose key "identity" decrypts the archive.
  identitySecret: ""
