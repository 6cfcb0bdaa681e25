# The manual is docs/store/kubernetes.md.

# The number of members, from 3 to 5.
replicas: 3

# Whether the installation may start an empty store. With Argo CD, set it to false afterwards.
initialize: true

image:
  repository: keelson
  tag: latest
  pullPolicy: IfNotPresent
  pullSecrets: []  # names of Secrets

storage:
  # The size of each member's volume, in Gi or Ti. The store's quota is a quarter of it.
  size: 8Gi
  className: ""  # the default class if empty

# Older history is compacted. Use "0" if the client compacts, as kube-apiserver does.
historyRetention: 1h

tls:
  # Secrets with ca.crt, tls.crt and tls.key. If both are empty, the chart creates a CA and them.
  memberSecret: ""
  clientSecret: ""

clusterDomain: cluster.local

# Further flags of kvd, such as --log-level=debug.
extraArgs: []

resources:
  requests: {cpu: 100m, memory: 512Mi}
podAnnotations: {}
nodeSelector: {}
tolerations: []
