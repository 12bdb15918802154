apiVersion: v1
kind: Service
metadata:
  name: {{ include "cluster.name" . }}-nodes
  labels: {{- include "cluster.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node is ready only with a majority, so the nodes must find each other before that.
  publishNotReadyAddresses: true
  selector: {{- include "cluster.selector" . | nindent 4 }}
  ports:
    - {name: remoting, port: 4053}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "cluster.name" . }}
  labels: {{- include "cluster.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "cluster.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Nodes and Jobs reach every port.
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/instance: {{ include "cluster.name" . }}}
            matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [cluster, cluster-job]}]
    - ports: [{port: 7379}, {port: 8379}]
      {{- with .Values.networkPolicy.clients }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
