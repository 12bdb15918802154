{{- /* Refuses values that the schema cannot judge. It renders nothing. */}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,35}$" .Release.Name) }}
{{- fail "the release's name is part of host names: use up to 36 letters, digits and hyphens, and begin with a letter" }}
{{- end }}
{{- if and .Values.archive.url .Values.archive.claim }}
{{- fail "archive: set either url or claim" }}
{{- end }}
{{- range list .Values.voters .Values.readers }}
{{- if lt (include "cluster.mebibytes" .memory | int) 320 }}
{{- fail "memory: a node needs at least 320Mi" }}
{{- end }}
{{- end }}
{{- if or (hasKey .Values.users "admin") (hasKey .Values.users "prometheus") }}
{{- fail "users: the chart defines admin and prometheus itself" }}
{{- end }}
{{- if and .Values.monitoring.alerts (not .Values.monitoring.podMonitor) }}
{{- fail "monitoring: the alerts need the metrics of podMonitor" }}
{{- end }}
{{- /*
If a Job were part of a release, a rollback would repeat it, and the next upgrade would delete the volume claim of a restore.
`helm template` counts as an installation too, but it gets no list from the server, not even an empty one.
*/}}
{{- if and .Values.job.task (or .Release.IsUpgrade (lookup "apps/v1" "StatefulSet" .Release.Namespace "")) }}
{{- fail "job: render Jobs with `helm template`, as docs/operations/helm-jobs.md shows" }}
{{- end }}

{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $replicas := dig "spec" "replicas" 0 $running | int }}
{{- if and $replicas (not .Values.stopped) }}
{{- if lt (add1 .Values.voters.count) $replicas }}
{{- fail (printf "voters.count: %d voters run, and two may be a shard's majority. Drain and remove one at a time" $replicas) }}
{{- end }}
{{- if ne (dig "metadata" "annotations" "cluster/tls" "" $running) (toString .Values.tls.enabled) }}
{{- fail "tls.enabled: nodes with and without TLS cannot connect. Upgrade with stopped=true first" }}
{{- end }}
{{- end }}
