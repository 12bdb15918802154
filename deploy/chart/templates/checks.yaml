{{- /* Refuses values that the schema cannot judge. It renders nothing. */}}
{{- $name := include "cluster.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,35}$" $name) }}
{{- fail "fullnameOverride or the release's name is part of host names: use up to 36 letters, digits and hyphens, first a letter" }}
{{- end }}
{{- if .Release.IsUpgrade }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $notes := .metadata.annotations | default dict }}
{{- $former := dig "spec" "selector" "matchLabels" "app.kubernetes.io/instance" $name . }}
{{- $isOfRelease := and (hasKey $notes "cluster/tls") (eq (get $notes "meta.helm.sh/release-name") $.Release.Name) }}
{{- if and $isOfRelease (eq (get $notes "cluster/chart" | default $.Chart.Name) $.Chart.Name) (ne $former $name) }}
{{- fail (printf "fullnameOverride: the cluster is named %s, and would start empty under another name. Set it to %s" $former $former) }}
{{- end }}
{{- end }}
{{- end }}
{{- if eq (toString .Values.enabled) "false" }}
{{- fail (printf "enabled: it works only if the parent chart's dependency has `condition: %s.enabled`" .Chart.Name) }}
{{- end }}
{{- /* The names of a running release must stay. */}}
{{- if and .Release.IsInstall (not .Values.job.task) (contains "/charts/" .Template.BasePath) (not .Values.fullnameOverride) }}
{{- fail (printf "fullnameOverride: a dependency needs a name beside its parent's. If the cluster exists, its name is %s" $name) }}
{{- end }}
{{- if and .Values.archive.url .Values.archive.claim }}
{{- fail "archive: set either url or claim" }}
{{- end }}
{{- /* A release that has such a folder can still be upgraded, and get Jobs. */}}
{{- if and (include "cluster.hasLocalArchive" .) (not .Values.job.task) }}
{{- $applied := dig "data" "cluster.conf" "" (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
{{- if not (contains (printf "archive.url = %q" .Values.archive.url) $applied) }}
{{- fail "archive.url: a folder would lie inside each pod, and be lost with it. Name an object store, or set archive.claim" }}
{{- end }}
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
{{- fail "job: render Jobs with `helm template`, as docs/operations/helm.md shows" }}
{{- end }}

{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $replicas := dig "spec" "replicas" 0 $running | int }}
{{- $applied := dig "metadata" "annotations" "cluster/rollout" "" $running }}
{{- /*
Helm 4 cannot remove a field that it has not set. Under the chart of 0.4.0, Kubernetes has filled in rollingUpdate.
With the feature gate MaxUnavailableStatefulSet, it fills in maxUnavailable, which the chart sets only once it has seen it.
*/}}
{{- $rolling := dig "spec" "updateStrategy" "rollingUpdate" dict $running }}
{{- $ownsLimit := contains "f:maxUnavailable" (dig "metadata" "managedFields" list $running | toJson) }}
{{- $hasForeignField := or (and $rolling (not $applied)) (and $rolling.maxUnavailable (not $ownsLimit)) }}
{{- if and .Values.voters.manualRestarts $hasForeignField (not (hasPrefix "v3" .Capabilities.HelmVersion.Version)) }}
{{- fail (print "voters.manualRestarts: Kubernetes has set a field that Helm cannot remove, so first run: kubectl --namespace "
  .Release.Namespace " patch statefulset " $name ` --type merge -p '{"spec":{"updateStrategy":{"rollingUpdate":null}}}'`) }}
{{- end }}
{{- if and $replicas (not .Values.stopped) }}
{{- if lt (add1 .Values.voters.count) $replicas }}
{{- fail (printf "voters.count: %d voters run, and two may be a shard's majority. Drain and remove one at a time" $replicas) }}
{{- end }}
{{- if ne (dig "metadata" "annotations" "cluster/tls" "" $running) (toString .Values.tls.enabled) }}
{{- fail "tls.enabled: nodes with and without TLS cannot connect. Upgrade with stopped=true first" }}
{{- end }}
{{- /*
Kubernetes replaces and removes pods from the highest down. It waits for each one that it has replaced, but ignores the lower ones, and so
does the disruption budget. A voter that is down is therefore harmless only if no ready one is above it.
*/}}
{{- $rollout := include "cluster.rollout" (list . "voter") }}
{{- $replaces := and (ne $rollout "manual") (ne $rollout $applied) }}
{{- $down := "" }}
{{- range $number := until $replicas }}
{{- $voter := printf "%s-%d" $name $number }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $voter }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if not $isReady }}
{{- $down = $voter }}
{{- else if and $down (ge $number (int $.Values.voters.count)) }}
{{- fail (printf "voters.count: %s is not ready, and this upgrade would stop %s too. Mend %s first" $down $voter $down) }}
{{- else if and $down $replaces }}
{{- fail (print $down " is not ready, and this upgrade would stop " $voter " too. Upgrade with voters.manualRestarts=true, "
  "and delete the pod " $down ", which then gets the new values. When it is ready, upgrade with voters.manualRestarts=false") }}
{{- end }}
{{- end }}
{{- if and $down $replaces (lt (int .Values.voters.count) $replicas) }}
{{- fail (printf "voters.count: %s is not ready, and this upgrade would restart the others without it. Change only the count" $down) }}
{{- end }}
{{- end }}
