{{- with $task := .Values.job.task }}
{{- $values := $.Values }}
{{- $voters := include "cluster.pods" (list $ "voter") | fromJsonArray }}
{{- $nodes := concat $voters (include "cluster.pods" (list $ "reader") | fromJsonArray) }}
{{- $data := "/var/lib/cluster/data" }}
{{- $pods := $values.job.pods }}
{{- $online := has $task (list "list-archive" "verify-archive" "plan-restore" "restore-keys") }}
{{- $hasData := or (not $online) (eq $task "restore-keys") }}

{{- $archive := list }}
{{- if or $online (eq $task "restore") }}
{{- $archive = list "--from" (include "cluster.archiveUrl" $ | required "archive: this task needs url or claim") }}
{{- if $values.job.identitySecret }}{{ $archive = concat $archive (list "--identity" "/etc/cluster-identity/identity") }}{{ end }}
{{- if $pods }}{{ fail (printf "job.pods: %s takes none" $task) }}{{ end }}
{{- $pods = list (first $voters) }}
{{- else if eq $task "verify" }}
{{- $pods = $pods | default $nodes }}
{{- else if not $pods }}
{{- fail (printf "job.pods: %s needs the names of pods" $task) }}
{{- end }}
{{- range $pods }}
{{- if not (has . $nodes) }}{{ fail (printf "job.pods: %s is not one of %s" . (join ", " $nodes)) }}{{ end }}
{{- end }}
{{- if not (or $online $values.stopped) }}
{{- fail (printf "stopped: %s needs the nodes' volumes, so upgrade the release with stopped=true first" $task) }}
{{- end }}

{{- $reports := list }}
{{- if and (eq $task "recover") (gt (len $pods) 1) }}
{{- range $pods }}{{ $reports = concat $reports (list "--with" (print "/etc/cluster-reports/" .)) }}{{ end }}
{{- end }}
{{- /* Volumes may lie in different zones, so no pod can mount them all. A report leaves its pod through the log. */}}
{{- $report := printf "cluster unsafe-recover --data %s --report /tmp/report >/tmp/log 2>&1 || { cat /tmp/log; exit 1; }" $data }}
{{- $command := get (dict
  "verify" (list "cluster" "verify" "--data" $data)
  "repair" (list "cluster" "repair" "--data" $data)
  "report" (list "sh" "-c" (print $report "; base64 /tmp/report"))
  "recover" (concat (list "cluster" "unsafe-recover" "--data" $data) $reports)
  "restore" (concat (list "cluster" "archive" "restore" "--to" $data) $archive)
  "restore-keys" (concat (list "cluster" "archive" "restore" "--to" $data "--into" "$(CLUSTER_AT)") $archive)
  "plan-restore" (concat (list "cluster" "archive" "restore" "--dry-run") $archive)
  "list-archive" (concat (list "cluster" "archive" "list") $archive)
  "verify-archive" (concat (list "cluster" "archive" "verify") $archive)) $task }}
{{- $labels := dict "app.kubernetes.io/name" "cluster-job" "app.kubernetes.io/instance" (include "cluster.name" $) | toJson }}

{{- if eq $task "restore" }}
---
# The StatefulSet adopts this claim for its first pod.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ first $voters }}
  labels:
    {{- include "cluster.selector" $ | nindent 4 }}
    app.kubernetes.io/component: voter
spec: {{- include "cluster.claim" $values.voters | nindent 2 }}
{{- end }}

{{- range $pod := $pods }}
{{- $group := ternary $values.voters $values.readers (has $pod $voters) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ ternary (include "cluster.name" $) $pod $online }}-{{ $task }}
  labels: {{ $labels }}
spec:
  # An operator reads the log and decides whether to repeat it.
  backoffLimit: 0
  template:
    metadata:
      labels: {{ include "cluster.podLabels" (list $ (fromJson $labels)) }}
    spec:
      {{- include "cluster.pod" (list $ $group) | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ $task }}
          {{- include "cluster.container" (list $ $group) | nindent 10 }}
          command: {{ toJson $command }}
          {{- with $values.job.args }}
          args: {{ toStrings . | toJson }}
          {{- end }}
          env: {{- include "cluster.env" (list $ (include "cluster.name" $)) | nindent 12 }}
          volumeMounts:
            {{- include "cluster.mounts" $ | nindent 12 }}
            {{- if $hasData }}
            - {name: data, mountPath: /var/lib/cluster{{ if eq $task "verify" }}, readOnly: true{{ end }}}
            {{- end }}
            {{- if $reports }}
            - {name: reports, mountPath: /etc/cluster-reports, readOnly: true}
            {{- end }}
            {{- if $values.job.identitySecret }}
            - {name: identity, mountPath: /etc/cluster-identity, readOnly: true}
            {{- end }}
      volumes:
        {{- include "cluster.volumes" $ | nindent 8 }}
        {{- if eq $task "restore-keys" }}
        # It restores all data before it picks the keys.
        - name: data
          ephemeral:
            volumeClaimTemplate:
              spec: {{- include "cluster.claim" $group | nindent 16 }}
        {{- else if not $online }}
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $pod }}}}
        {{- end }}
        {{- if $reports }}
        - {name: reports, secret: {secretName: {{ include "cluster.name" $ }}-reports, defaultMode: 288}} # 0440
        {{- end }}
        {{- with $values.job.identitySecret }}
        - {name: identity, secret: {secretName: {{ quote . }}, defaultMode: 288}}
        {{- end }}
{{- end }}
{{- end }}
