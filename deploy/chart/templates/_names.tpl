{{/* Selects the voters and the readers. The pods of Jobs have another name. */}}
{{- define "cluster.selector" -}}
app.kubernetes.io/name: cluster
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "cluster.labels" -}}
{{ include "cluster.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The StatefulSet of a role. Takes (list $ ROLE). */}}
{{- define "cluster.set" -}}
{{ (first .).Release.Name }}{{ if eq (last .) "reader" }}-reader{{ end }}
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
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "cluster.credentialsSecret" -}}
{{ .Values.credentialsSecret | default (print .Release.Name "-credentials") }}
{{- end }}

{{- define "cluster.tlsSecret" -}}
{{ .Values.tls.secret | default (print .Release.Name "-tls") }}
{{- end }}

{{- define "cluster.archiveUrl" -}}
{{ if .Values.archive.claim }}/var/lib/cluster-archive{{ else }}{{ .Values.archive.url }}{{ end }}
{{- end }}

{{/* The client port of a host, as the program's verbs take it. Takes (list $ HOST). */}}
{{- define "cluster.at" -}}
{{ if (first .).Values.tls.enabled }}tls://{{ end }}{{ last . }}:7379
{{- end }}
