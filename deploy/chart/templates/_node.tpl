{{/* The pod template of a role. Takes (list $ ROLE). */}}
{{- define "cluster.node" -}}
{{- $root := first . }}
{{- $role := last . }}
{{- $group := get $root.Values (print $role "s") }}
{{- $name := include "cluster.set" . }}
{{- $selector := include "cluster.roleSelector" . }}
{{- $settings := include "cluster.settings" . -}}
metadata:
  labels: {{ include "cluster.podLabels" (list $root (fromJson $selector)) }}
  annotations: {{ merge (dict "cluster/settings" (sha256sum $settings)) $group.podAnnotations | toJson }}
spec:
  {{- include "cluster.pod" (list $root $group) | nindent 2 }}
  terminationGracePeriodSeconds: 670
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
      {{- include "cluster.container" (list $root $group) | nindent 6 }}
      env:
        - name: POD
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        # A pod that is to stop serves until the others can do without it, but at most this long. The grace period covers that.
        - {name: CLUSTER_STOP_WAIT, value: 10m}
        # Kubernetes gives a pod this label of its machine from 1.35 on. Without it, the variable is empty.
        - name: POD_ZONE
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
        {{- include "cluster.env" (list $root "127.0.0.1") | nindent 8 }}
      args:
        {{- /* Another name of `start`. With it, a cluster that stores no settings can also go back to release 0.6.0. */}}
        - node
        - --config=/etc/cluster/discovery.conf
        - --config=/etc/cluster/cluster.conf
        - -Dcluster.node-name=$(POD)
        - -Dcluster.resp.announce-host=$(POD).{{ include "cluster.domain" $root }}
        - -Dakka.remote.dot-netty.tcp.hostname=$(POD).{{ include "cluster.domain" $root }}
      ports:
        - {name: resp, containerPort: 7379}
        - {name: http, containerPort: 8379}
        - {name: remoting, containerPort: 4053}
      # SIGTERM may close the client port at once, and the Service takes a moment to drop the pod.
      lifecycle:
        preStop:
          exec: {command: [sleep, "10"]}
      # Only readiness depends on other nodes: a restart does not bring a majority back.
      startupProbe:
        httpGet: {path: /health/live, port: http}
        periodSeconds: 2
        failureThreshold: 60
        terminationGracePeriodSeconds: 70
      livenessProbe:
        httpGet: {path: /health/live, port: http}
        timeoutSeconds: 5
        failureThreshold: 6
        terminationGracePeriodSeconds: 70
      # A voter holds a rolling restart until it has caught up. A reader stays in its Service while the voters are out of reach.
      readinessProbe:
        httpGet: {path: /health/{{ ternary "serving" "readable" (eq $role "voter") }}, port: http}
        periodSeconds: 2
        timeoutSeconds: 2
      volumeMounts:
        - {name: data, mountPath: /var/lib/cluster}
        - {name: settings, mountPath: /etc/cluster, readOnly: true}
        - {name: credentials, mountPath: /etc/cluster-credentials, readOnly: true}
        {{- include "cluster.mounts" $root | nindent 8 }}
  volumes:
    - {name: settings, configMap: {name: {{ $name }}}}
    - name: credentials
      secret:
        secretName: {{ include "cluster.credentialsSecret" $root }}
        defaultMode: 288 # 0440
        items: [{key: secret, path: secret}, {key: users.acl, path: users.acl}]
    {{- include "cluster.volumes" $root | nindent 4 }}
{{- end }}

{{/* An upgrade that changes this may make Kubernetes replace the pods of a role. Takes (list $ ROLE). */}}
{{- define "cluster.rollout" -}}
{{ if (get (first .).Values (print (last .) "s")).manualRestarts }}manual{{ else }}{{ include "cluster.node" . | sha256sum }}{{ end }}
{{- end }}
