{{/*
Begins the name of every object, and tells the clusters of one Helm release apart. It depends on the values alone: a tool that only renders
the chart must not find another name, and thus other volumes.
*/}}
{{- define "cluster.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* Selects the voters and the readers. The pods of Jobs have another name. */}}
{{- define "cluster.selector" -}}
app.kubernetes.io/name: cluster
app.kubernetes.io/instance: {{ include "cluster.name" . }}
{{- end }}

{{- define "cluster.labels" -}}
{{ include "cluster.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Selects the pods of a role, as JSON. Takes (list $ ROLE). */}}
{{- define "cluster.roleSelector" -}}
{{ printf "%s\napp.kubernetes.io/component: %s" (include "cluster.selector" (first .)) (last .) | fromYaml | toJson }}
{{- end }}

{{/* The StatefulSet of a role. Takes (list $ ROLE). */}}
{{- define "cluster.set" -}}
{{ include "cluster.name" (first .) }}{{ if eq (last .) "reader" }}-reader{{ end }}
{{- end }}

{{/* The names of a role's pods, as JSON. Takes (list $ ROLE). */}}
{{- define "cluster.pods" -}}
{{- $set := include "cluster.set" . }}
{{- $pods := list }}
{{- range until (int (get (first .).Values (print (last .) "s")).count) }}
{{- $pods = append $pods (printf "%s-%d" $set .) }}
{{- end }}
{{- toJson $pods }}
{{- end }}

{{- define "cluster.domain" -}}
{{ include "cluster.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "cluster.credentialsSecret" -}}
{{ .Values.credentialsSecret | default (print (include "cluster.name" .) "-credentials") }}
{{- end }}

{{- define "cluster.tlsSecret" -}}
{{ .Values.tls.secret | default (print (include "cluster.name" .) "-tls") }}
{{- end }}

{{- define "cluster.archiveUrl" -}}
{{ if .Values.archive.claim }}/var/lib/cluster-archive{{ else }}{{ .Values.archive.url }}{{ end }}
{{- end }}

{{/* Not empty if archive.url is a folder. Only archive.claim mounts one that the pods share. */}}
{{- define "cluster.hasLocalArchive" -}}
{{ if and .Values.archive.url (or (hasPrefix "file:" (lower .Values.archive.url)) (not (contains "://" .Values.archive.url))) }}yes{{ end }}
{{- end }}

{{/* The client port of a host, as the program's verbs take it. Takes (list $ HOST). */}}
{{- define "cluster.at" -}}
{{ if (first .).Values.tls.enabled }}tls://{{ end }}{{ last . }}:7379
{{- end }}
