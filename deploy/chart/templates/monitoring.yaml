{{- $job := printf "%s/%s" .Release.Namespace (include "cluster.name" .) }}
{{- $labels := merge (dict) .Values.monitoring.labels (include "cluster.labels" . | fromYaml) | toJson }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "cluster.name" . }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{- include "cluster.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      interval: 30s
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig:
        serverName: cluster.internal
        ca:
          secret: {name: {{ include "cluster.tlsSecret" . }}, key: ca.crt}
      {{- end }}
      basicAuth:
        username: {name: {{ include "cluster.credentialsSecret" . }}, key: metrics-user}
        password: {name: {{ include "cluster.credentialsSecret" . }}, key: password-prometheus}
      relabelings:
        # A pod keeps its name, but not its address.
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {action: replace, replacement: {{ $job }}, targetLabel: job}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "cluster.name" . }}
  labels: {{ $labels }}
spec: {{- .Files.Get "alerts.yaml" | replace "job=\"cluster\"" (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
{{- end }}
