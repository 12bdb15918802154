{{- if and .Values.tls.enabled (not .Values.tls.secret) }}
{{- $cluster := include "cluster.name" . }}
{{- $name := include "cluster.tlsSecret" . }}
{{- $keptAuthority := lookup "v1" "Secret" .Release.Namespace (print $cluster "-authority") }}
{{- $authority := dict }}
{{- with $keptAuthority }}
{{- $authority = buildCustomCert (get .data "tls.crt") (get .data "tls.key") }}
{{- else }}
{{- $authority = genCA (print "authority of " $cluster) 7300 }}
{{- end }}

{{- $kept := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $data := dig "data" dict $kept }}
{{- $renewAfter := dig "metadata" "annotations" "cluster/renew-after" "" $kept }}
{{- if or (not $keptAuthority) (lt $renewAfter (dateInZone "2006-01-02" now "UTC")) }}
{{- /* Nodes compare the first name. The others are those that clients connect to. */}}
{{- $hosts := list "cluster.internal" "localhost" (print "*." (include "cluster.domain" .)) }}
{{- range list $cluster (print $cluster "-reader") }}
{{- $service := print . "." $.Release.Namespace }}
{{- $hosts = concat $hosts (list . $service (print $service ".svc") (print $service ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- $made := genSignedCert "cluster.internal" (list "127.0.0.1") $hosts (int .Values.tls.days) $authority }}
{{- $data = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
{{- $renewAfter = dateInZone "2006-01-02" (dateModify (printf "%dh" (mul 12 .Values.tls.days)) now) "UTC" }}
{{- end }}
# No pod mounts the authority's key. It signs the renewals.
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $cluster }}-authority
  labels: {{- include "cluster.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  tls.crt: {{ b64enc $authority.Cert }}
  tls.key: {{ b64enc $authority.Key }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}
  labels: {{- include "cluster.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    cluster/renew-after: {{ quote $renewAfter }}
data:
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ get $data "tls.crt" }}
  tls.key: {{ get $data "tls.key" }}
{{- end }}
