{{/* A size in Mi, Gi or Ti as a number of MiB. */}}
{{- define "cluster.mebibytes" -}}
{{ mul (regexFind "^[0-9]+" .) (get (dict "Mi" 1 "Gi" 1024 "Ti" 1048576) (regexFind "[A-Z]i$" .)) }}
{{- end }}

{{/*
The log that one shard may retain, in MiB. Slots, the archive and absent replicas retain the same files, so their limits do not add up.
Every node gets the same limit, which the smallest volume decides.
*/}}
{{- define "cluster.retainedLog" -}}
{{- $shards := .Values.shards | default 1 }}
{{- $volume := include "cluster.mebibytes" .Values.voters.storage }}
{{- if .Values.readers.count }}
{{- $volume = min $volume (include "cluster.mebibytes" .Values.readers.storage) }}
{{- end }}
{{- /* Merges of a busy shard wait for up to 768 MiB of garbage (docs/operations/sizing.md). */}}
{{- if lt (div $volume $shards) 2048 }}
{{- fail (printf "storage: each shard needs 2Gi, so set at least %dGi" (mul 2 $shards)) }}
{{- end }}
{{- div $volume (mul 4 $shards) }}
{{- end }}

{{/*
The settings of a role. A change restarts its pods. Takes (list $ ROLE).
The chart has no defaults of its own for what a new cluster stores. It writes out identity and the two keys of HTTP, because a cluster that
stores no settings has other defaults for them.
*/}}
{{- define "cluster.settings" -}}
{{- $root := first . }}
{{- $role := last . }}
{{- $values := $root.Values }}
{{- $group := get $values (print $role "s") }}
{{- $everywhere := ternary "::" "0.0.0.0" (default false $values.ipv6) }}
{{- $log := include "cluster.retainedLog" $root -}}
cluster {
  role = {{ $role }}
  region = ${?POD_ZONE}
  data-dir = "/var/lib/cluster/data"
  {{- if $values.shards }}
  shards = {{ $values.shards }}
  {{- end }}
  identity = {{ ternary "cluster" "standalone" (eq (toString $values.standalone) "false") }}
  log-format = json
  memory-limit = {{ div (mul 9 (include "cluster.mebibytes" $group.memory)) 10 }}MiB
  wal-keep-bytes = {{ min 1024 $log }}MiB
  slots.max-bytes = {{ $log }}MiB
  archive.max-behind-bytes = {{ $log }}MiB
  secret-file = "/etc/cluster-credentials/secret"
  resp.acl-file = "/etc/cluster-credentials/users.acl"
  resp.host = "{{ $everywhere }}"
  http.host = "{{ $everywhere }}"
  http.require-credentials = auto
  {{- if $values.tls.enabled }}
  tls.certificate = "/etc/cluster-tls/tls.crt"
  tls.key = "/etc/cluster-tls/tls.key"
  resp.tls = on
  http.require-tls = auto
  {{- end }}
  {{- with include "cluster.archiveUrl" $root }}
  archive.url = {{ quote . }}
  {{- if $values.archive.keepFor }}
  archive.keep-for = {{ $values.archive.keepFor }}
  {{- end }}
  {{- if $values.archive.recipients }}
  archive.recipients = {{ toJson $values.archive.recipients }}
  {{- end }}
  {{- if $values.archive.replaces }}
  archive.replaces = {{ toJson $values.archive.replaces }}
  {{- end }}
  {{- end }}
  {{- if eq $role "reader" }}
  reader-databases = {{ toJson $group.databases }}
  resp.readonly = {{ $group.readOnly }}
  {{- end }}
}
{{ $values.settings }}
{{ $group.settings }}
{{- end }}

{{/*
How a starting node finds the others. Running nodes do not need it, so growing and shrinking restart no pod.
A new cluster needs every voter. With fewer, added pods or pods with new volumes could found a second one. Takes (list $ ROLE).
*/}}
{{- define "cluster.discovery" -}}
{{- $root := first . }}
{{- $values := $root.Values }}
{{- $seeds := include "cluster.pods" (list $root "voter") | fromJsonArray }}
{{- if not $values.bootstrap }}
{{- $seeds = concat $seeds (include "cluster.pods" (list $root "reader") | fromJsonArray) }}
{{- end -}}
cluster.bootstrap-expect = {{ ternary $values.voters.count 0 (and $values.bootstrap (eq (last .) "voter")) }}
akka.cluster.seed-nodes = [
{{- range $seeds }}
  "{{ ternary "akka.ssl.tcp" "akka.tcp" $values.tls.enabled }}://cluster@{{ . }}.{{ include "cluster.domain" $root }}:4053"
{{- end }}
]
{{- end }}
