apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "cluster.labels" . | nindent 4 }}
  {{- with .Values.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
{{- range $role, $group := dict "voter" .Values.voters "reader" .Values.readers }}
{{- if $group.count }}
{{- $name := include "cluster.set" (list $ $role) }}
{{- $selector := printf "%s\napp.kubernetes.io/component: %s" (include "cluster.selector" $) $role | fromYaml | toJson }}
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
spec:
  serviceName: {{ $.Release.Name }}-nodes
  replicas: {{ ternary 0 $group.count $.Values.stopped }}
  # The first pod cannot become ready alone.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{ $selector }}
  template:
    metadata:
      labels: {{ $selector }}
      annotations: {{ merge (dict "cluster/settings" (sha256sum $settings)) $group.podAnnotations | toJson }}
    spec:
      {{- include "cluster.pod" (list $ $group) | nindent 6 }}
      terminationGracePeriodSeconds: 70
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ $selector }}
      affinity:
        podAntiAffinity:
          {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromJson $selector)) | toJson }}
          {{- if $group.separateMachines }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ $apart }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ $apart }}}]
          {{- end }}
      containers:
        - name: node
          {{- include "cluster.container" (list $ $group) | nindent 10 }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "cluster.env" (list $ "127.0.0.1") | nindent 12 }}
          args:
            - node
            - --config=/etc/cluster/discovery.conf
            - --config=/etc/cluster/cluster.conf
            - -Dcluster.node-name=$(POD)
            - -Dcluster.resp.announce-host=$(POD).{{ include "cluster.domain" $ }}
            - -Dakka.remote.dot-netty.tcp.hostname=$(POD).{{ include "cluster.domain" $ }}
          ports:
            - {name: resp, containerPort: 7379}
            - {name: http, containerPort: 8379}
            - {name: remoting, containerPort: 4053}
          # SIGTERM closes the client port at once, and the Service takes a moment to drop the pod.
          lifecycle:
            preStop:
              exec: {command: [sleep, "10"]}
          # Only readiness depends on other nodes: a restart does not bring a majority back.
          startupProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          # A voter holds a rolling restart until it has caught up. A reader stays in its Service while the voters are out of reach.
          readinessProbe:
            httpGet: {path: /health/{{ ternary "serving" "readable" (eq $role "voter") }}, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            - {name: data, mountPath: /var/lib/cluster}
            - {name: settings, mountPath: /etc/cluster, readOnly: true}
            - {name: credentials, mountPath: /etc/cluster-credentials, readOnly: true}
            {{- include "cluster.mounts" $ | nindent 12 }}
      volumes:
        - {name: settings, configMap: {name: {{ $name }}}}
        - name: credentials
          secret:
            secretName: {{ include "cluster.credentialsSecret" $ }}
            defaultMode: 288 # 0440
            items: [{key: secret, path: secret}, {key: users.acl, path: users.acl}]
        {{- include "cluster.volumes" $ | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec: {{- include "cluster.claim" $group | nindent 8 }}
{{- end }}
{{- end }}
