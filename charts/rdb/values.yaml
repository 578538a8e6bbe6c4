# Helm checks these values against values.schema.json. An unknown or invalid value stops the installation with an error that names it.

image:
  # Image of the operator, and of the nodes of each new RDbCluster that names no other.
  repository: rdb.dev/r-db
  # Empty: the version of this chart.
  tag: ""
  # sha256:… If set, Kubernetes pulls exactly this image and ignores the tag.
  digest: ""
  pullPolicy: IfNotPresent
# Names of Secrets in the operator's namespace. Each cluster names its own in spec.imagePullSecrets.
imagePullSecrets: []

# Number of operator pods. One is the leader. If it fails, another one takes over within 15 s.
replicas: 1

# Namespaces whose RDbClusters the operator manages. They must exist, and each gets a Role.
# Empty: all namespaces, with a ClusterRole.
watchNamespaces: []

crds:
  # Installs the CustomResourceDefinition and upgrades it with the chart. `helm uninstall` keeps it and all clusters.
  create: true

serviceAccount:
  create: true
  # Empty: the full name of the release.
  name: ""
  annotations: {}

rbac:
  create: true
  # Adds RDbClusters to the cluster roles view, edit and admin.
  aggregate: true
  # Allows the operator to read Kubernetes nodes. Without it, it sees no zones, public addresses, lost hosts or cordons.
  # Then a drain never ends for clusters with replicationFactor 1.
  nodes: true

logLevel: info

metrics:
  # Port of /metrics, /healthz and /readyz.
  port: 9122
  podMonitor:
    # Requires the Prometheus operator. Scrapes the operator and the nodes of all clusters.
    # Each RDbCluster must allow connections from Prometheus in spec.monitoring.from.
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    # Requires the Prometheus operator. Installs the alerts of files/alerts.yaml, which docs/metrics.md lists.
    enabled: false
    labels: {}
  dashboard:
    # Installs the Grafana dashboard of files/dashboard.json as a ConfigMap. Grafana loads it if its sidecar looks for this label.
    enabled: false
    labels:
      grafana_dashboard: "1"
    # For example the folder in Grafana: {grafana_folder: Databases}
    annotations: {}

networkPolicy:
  # Allows connections only to the metrics port of the operator. Each cluster has a policy of its own: spec.networkPolicy.
  enabled: true
  # Sources that may read the operator's metrics, in the format of `from` in a NetworkPolicy. Empty: everybody.
  metricsFrom: []

resources:
  requests:
    # On a saturated host, the operator gets only this. It restarts if it can't renew its Lease for 10 s.
    cpu: 100m
    memory: 96Mi
  limits:
    memory: 256Mi

nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podLabels: {}
podAnnotations: {}
