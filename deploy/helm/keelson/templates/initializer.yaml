{{- /* An upgrade repeats the Job only if it has not succeeded, as after a wrong image. */}}
{{- $needed := .Release.IsInstall }}
{{- $previous := printf "%s-init-%d" .Release.Name (sub .Release.Revision 1) }}
{{- with lookup "batch/v1" "Job" .Release.Namespace $previous }}
  {{- $needed = not .status.succeeded }}
{{- end }}

{{- if and .Values.initialize $needed }}
# The members start a new cluster only while this Job runs. It ends when they have a leader.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-init-{{ .Release.Revision }}
  labels: {{- include "keelson.labels" . | nindent 4 }}
spec:
  template:
    metadata:
      labels: {{- include "keelson.labels" . | nindent 8 }}
    spec:
      {{- include "keelson.pod" . | nindent 6 }}
      hostname: init
      subdomain: {{ .Release.Name }}-members
      restartPolicy: OnFailure
      containers:
        - name: kvd
          {{- include "keelson.container" . | nindent 10 }}
          args:
            - --initial-advertise-peer-urls=https://init.{{ include "keelson.domain" . }}:2380
            {{- include "keelson.peerArgs" . | nindent 12 }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: member-tls, mountPath: /etc/keelson/member}
      volumes:
        - name: member-tls
          secret:
            secretName: {{ include "keelson.memberSecret" . }}
            defaultMode: 0440
{{- end }}
