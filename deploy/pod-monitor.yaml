# Makes the Prometheus Operator scrape the nodes of kustomization.yaml, also those that are not ready.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: cluster
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: cluster}
  podMetricsEndpoints:
    - port: http
      scheme: https
      tlsConfig:
        serverName: cluster.internal
        ca:
          secret: {name: cluster-tls, key: ca.crt}
      basicAuth:
        username: {name: cluster-metrics, key: username}
        password: {name: cluster-metrics, key: password}
      # A pod keeps its name, but not its address.
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
