{{- if not .Values.credentialsSecret }}
{{- $name := include "cluster.credentialsSecret" . }}
{{- $kept := dig "data" dict (lookup "v1" "Secret" .Release.Namespace $name) }}
{{- $users := dict "admin" "~* &* +@all" "prometheus" "http:metrics" }}
{{- range $user, $rules := .Values.users }}
{{- if $rules }}{{ $_ := set $users $user $rules }}{{ end }}
{{- end }}
{{- $acl := ternary "" "user default off\n" (hasKey $users "default") }}
# An upgrade keeps the secret and the passwords that exist. Helm never deletes them, because the volumes stay too.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "cluster.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  secret: {{ get $kept "secret" | default (randAlphaNum 48 | b64enc) | quote }}
  metrics-user: {{ b64enc "prometheus" | quote }}
  {{- range $user, $rules := $users }}
  {{- $password := get $kept (print "password-" $user) | b64dec | default (randAlphaNum 32) }}
  {{- /* A password that was saved with a line ending works with it, and without it as the verbs send it. */}}
  {{- $hashes := list (sha256sum $password) (sha256sum (regexReplaceAll "[\r\n]+$" $password "")) | uniq | join " #" }}
  {{- $acl = printf "%suser %s on #%s %s\n" $acl $user $hashes $rules }}
  password-{{ $user }}: {{ b64enc $password | quote }}
  {{- end }}
  users.acl: {{ b64enc $acl | quote }}
{{- end }}
