# Required: Salvor's image, of the same version as this chart.
image: ""
# Required: where to store backups, as s3://BUCKET/PREFIX[?endpoint=URL&region=NAME&pathStyle=true].
# With instanceRole=true, a target needs no access key.
targets: []
# How long a target with lock=governance or lock=compliance protects each backup, such as 30d.
lockFor: ""
# Required: the age or SSH public key of your recovery key. The private key stays with you.
recipient: ""

s3:
  accessKeyID: ""
  secretAccessKey: ""
  # Or a Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  existingSecret: ""
  # The PEM certificate of the servers' CA, if the nodes do not trust it.
  ca: ""

webhook:
  # Where to send alerts.
  url: ""
  # Or a Secret with the key "url".
  existingSecret: ""
  # alertmanager, pagerduty, slack, teams, dingtalk, feishu, wecom or json. By default it is chosen from the URL.
  format: ""

keys:
  # A Secret whose key "seed" has at least 32 random characters. By default the chart creates one.
  # Set this if the chart is rendered without access to the cluster, as by `helm template`.
  existingSecret: ""
  # The verification keys of backups that were taken with another seed, or by `salvor protect`.
  trusted: []

# The cluster's name in backups and alerts.
clusterName: kubernetes
# When to take backups, as a cron expression in UTC. The default is hourly.
schedule: ""
# How often to ship etcd's log, from 100ms to 1m, or 0s to ship none. The default is 1s, which makes
# 2.6 million PUT requests a month.
logEvery: ""
# The loss that the cluster must survive for its published status to be safe: all-nodes (the default),
# one-node, etcd-file-systems or damaged-data.
survives: ""
# Where you keep the private key, for the recovery sheet.
keyPlace: ""

# Further directories of the nodes to mount read-only, such as /etc/haproxy and /etc/keepalived.
# If etcd's data dir is not in /var/lib, add its parent: a recovery renames the data dir itself.
extraHostPaths: []

check:
  # Run the check of `helm test` after each install and upgrade too.
  automatic: true
  # The check must run on a control plane node, but not on one that is down.
  tolerations:
    - {key: node-role.kubernetes.io/control-plane, operator: Exists}
    - {key: node-role.kubernetes.io/master, operator: Exists}

# As in a pod.
env: []
imagePullSecrets: []
resources:
  # Covers the agent between backups. A test restore briefly adds about the size of the db.
  requests: {cpu: 50m, memory: 128Mi}
  limits: {memory: 1Gi}
