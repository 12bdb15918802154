{{/* The parts that the pods of nodes and of Jobs have in common. */}}

{{/* As JSON. Takes (list $ LABELS), with the chart's own labels of that pod. */}}
{{- define "cluster.podLabels" -}}
{{- $labels := deepCopy (last .) }}
{{- range $key, $value := (first .).Values.podLabels }}
{{- if has $key (list "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component") }}
{{- fail (printf "podLabels: the chart sets %s itself, and selects its pods by it" $key) }}
{{- end }}
{{- $_ := set $labels $key (toJson $value | trimAll "\"") }}
{{- end }}
{{- toJson $labels }}
{{- end }}

{{/* Takes (list $ GROUP), where GROUP is the value voters or readers. */}}
{{- define "cluster.pod" -}}
serviceAccountName: {{ include "cluster.name" (first .) }}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- $user := (first .).Values.runAsUser | default 1654 }}
  {{- if ne (toString $user) "assigned" }}
  runAsUser: {{ int64 $user }}
  runAsGroup: {{ int64 $user }}
  fsGroup: {{ int64 $user }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with (first .).Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with (first .).Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with (last .).nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with (last .).tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Takes (list $ GROUP). */}}
{{- define "cluster.container" -}}
{{- $root := first . }}
{{- $group := last . -}}
image: {{ $root.Values.image.repository }}:{{ $root.Values.image.tag | default $root.Chart.AppVersion }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
resources:
  requests: {cpu: {{ quote $group.cpu }}, memory: {{ $group.memory }}}
  limits: {memory: {{ $group.memory }}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with $root.Values.environmentSecret }}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{- end }}
{{- end }}

{{/* With these, every verb works in the container. Takes (list $ HOST). */}}
{{- define "cluster.env" -}}
- {name: CLUSTER_AT, value: {{ include "cluster.at" . | quote }}}
- {name: CLUSTER_USER, value: admin}
- name: CLUSTER_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ include "cluster.credentialsSecret" (first .) }}, key: password-admin}}
{{- if (first .).Values.tls.enabled }}
- {name: SSL_CERT_FILE, value: /etc/cluster-tls/ca.crt}
{{- end }}
{{- end }}

{{- define "cluster.mounts" -}}
- {name: tmp, mountPath: /tmp}
{{- if .Values.tls.enabled }}
- {name: tls, mountPath: /etc/cluster-tls, readOnly: true}
{{- end }}
{{- if .Values.filesSecret }}
- {name: files, mountPath: /etc/cluster-files, readOnly: true}
{{- end }}
{{- if .Values.archive.claim }}
- {name: archive, mountPath: {{ include "cluster.archiveUrl" . }}}
{{- end }}
{{- end }}

{{- define "cluster.volumes" -}}
- {name: tmp, emptyDir: {}}
{{- if .Values.tls.enabled }}
- {name: tls, secret: {secretName: {{ include "cluster.tlsSecret" . }}, defaultMode: 288}} # 0440
{{- end }}
{{- with .Values.filesSecret }}
- {name: files, secret: {secretName: {{ quote . }}, defaultMode: 288}}
{{- end }}
{{- with .Values.archive.claim }}
- {name: archive, persistentVolumeClaim: {claimName: {{ quote . }}}}
{{- end }}
{{- end }}

{{/* The spec of a node's volume claim. Takes GROUP. */}}
{{- define "cluster.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .storage }}}
{{- end }}
