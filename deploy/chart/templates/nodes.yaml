apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "cluster.name" . }}
  labels: {{- include "cluster.labels" . | nindent 4 }}
  {{- with .Values.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
{{- range $role, $group := dict "voter" .Values.voters "reader" .Values.readers }}
{{- if $group.count }}
{{- $name := include "cluster.set" (list $ $role) }}
{{- $selector := include "cluster.roleSelector" (list $ $role) }}
{{- $settings := include "cluster.settings" (list $ $role) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "cluster.labels" $ | nindent 4 }}
data:
  discovery.conf: | {{- include "cluster.discovery" (list $ $role) | nindent 4 }}
  cluster.conf: | {{- trim $settings | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "cluster.labels" $ | nindent 4 }}
spec:
  selector: {{ $selector }}
  ports:
    - {name: resp, port: 7379}
    - {name: http, port: 8379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "cluster.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $selector }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "cluster.labels" $ | nindent 4 }}
  annotations:
    cluster/tls: {{ quote $.Values.tls.enabled }}
    cluster/chart: {{ quote $.Chart.Name }}
    cluster/rollout: {{ include "cluster.rollout" (list $ $role) | quote }}
spec:
  serviceName: {{ include "cluster.name" $ }}-nodes
  replicas: {{ ternary 0 $group.count $.Values.stopped }}
  # The first pod cannot become ready alone.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  {{- if $group.manualRestarts }}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  # These are the defaults. Helm can remove only fields that it has set, and Kubernetes refuses them beside OnDelete.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 0
      {{- /* A server without the feature gate MaxUnavailableStatefulSet would drop it. */}}
      {{- if dig "spec" "updateStrategy" "rollingUpdate" "maxUnavailable" 0 (lookup "apps/v1" "StatefulSet" $.Release.Namespace $name) }}
      maxUnavailable: 1
      {{- end }}
  {{- end }}
  selector:
    matchLabels: {{ $selector }}
  template: {{- include "cluster.node" (list $ $role) | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec: {{- include "cluster.claim" $group | nindent 8 }}
{{- end }}
{{- end }}
