{{- define "keelson.labels" -}}
app.kubernetes.io/name: keelson
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "keelson.memberLabels" -}}
{{ include "keelson.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* Each pod has its name in this domain. */}}
{{- define "keelson.domain" -}}
{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Takes the root context and ordinals, and returns NAME=PEER-URL,... */}}
{{- define "keelson.peers" -}}
{{- $root := first . }}
{{- range $index, $ordinal := rest . }}
{{- $pod := printf "%s-%d" $root.Release.Name $ordinal }}
{{- if $index }},{{ end }}{{ $pod }}=https://{{ $pod }}.{{ include "keelson.domain" $root }}:2380
{{- end }}
{{- end }}

{{/* A store may need three times its quota, and a removed member's data is kept beside it. */}}
{{- define "keelson.quotaBytes" -}}
{{- $size := .Values.storage.size }}
{{- $gibibytes := mul (regexFind "[0-9]+" $size) (ternary 1024 1 (hasSuffix "Ti" $size)) }}
{{- div (mul $gibibytes 1024 1024 1024) 4 }}
{{- end }}

{{- define "keelson.memberSecret" -}}
{{ .Values.tls.memberSecret | default (printf "%s-member-tls" .Release.Name) }}
{{- end }}

{{- define "keelson.clientSecret" -}}
{{ .Values.tls.clientSecret | default (printf "%s-client-tls" .Release.Name) }}
{{- end }}

{{/* With keelson.container, these settings meet the Pod Security Standard "restricted". */}}
{{- define "keelson.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "keelson.container" -}}
image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The flags that the members and the initializer share. */}}
{{- define "keelson.peerArgs" -}}
- --auto-join
- --initial-cluster={{ include "keelson.peers" (list . 0 1 2) }}
- --optional-members={{ include "keelson.peers" (list . 3 4) }}
- --initializer-url=https://init.{{ include "keelson.domain" . }}:2380
- --listen-peer-urls=https://0.0.0.0:2380
- --peer-client-cert-auth
- --peer-trusted-ca-file=/etc/keelson/member/ca.crt
- --peer-cert-file=/etc/keelson/member/tls.crt
- --peer-key-file=/etc/keelson/member/tls.key
{{- end }}
