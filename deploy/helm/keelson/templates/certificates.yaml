{{- if ne (empty .Values.tls.memberSecret) (empty .Values.tls.clientSecret) }}
  {{- fail "set both tls.memberSecret and tls.clientSecret, or neither" }}
{{- end }}

{{- if not .Values.tls.memberSecret }}
{{- /* Existing Secrets are kept. A deleted certificate is issued again by the same CA. */}}
{{- $name := .Release.Name }}
{{- $days := 3650 }}
{{- $kept := dict }}
{{- range list "ca" "member" "client" }}
  {{- $_ := set $kept . (lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s-tls" $name .)).data }}
{{- end }}

{{- $ca := "" }}
{{- if $kept.ca }}
  {{- $ca = buildCustomCert (get $kept.ca "tls.crt") (get $kept.ca "tls.key") }}
{{- else if or $kept.member $kept.client }}
  {{- fail (printf "the Secret %s-ca-tls is missing; restore it, or set tls.memberSecret and tls.clientSecret" $name) }}
{{- else }}
  {{- $ca = genCA (printf "%s-ca" $name) $days }}
{{- end }}

{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $hosts := list (printf "*.%s" (include "keelson.domain" .)) "localhost" $name $service
                   (printf "%s.svc" $service) (printf "%s.svc.%s" $service .Values.clusterDomain) }}
{{- $member := genSignedCert (printf "%s-member" $name) (list "127.0.0.1") $hosts $days $ca }}
{{- $client := genSignedCert "root" nil nil $days $ca }}

{{- range $role, $new := dict "ca" $ca "member" $member "client" $client }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-{{ $role }}-tls
  labels: {{- include "keelson.labels" $ | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- with get $kept $role }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $new.Cert }}
  tls.key: {{ b64enc $new.Key }}
  {{- end }}
{{- end }}
{{- end }}
