{{- if not (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-initialized" .Release.Name)) }}
# Waits until the cluster has started, so that Helm creates the ConfigMap only afterwards.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-wait
  labels: {{- include "keelson.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 20
  template:
    spec:
      {{- include "keelson.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: kvctl
          {{- include "keelson.container" . | nindent 10 }}
          command: [kvctl, member, list, --command-timeout=1m]
          env:
            - {name: KVCTL_ENDPOINTS, value: "https://{{ .Release.Name }}-0.{{ include "keelson.domain" . }}:2379"}
            {{- include "keelson.clientEnv" . | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          volumeMounts:
            - {name: client-tls, mountPath: /etc/keelson/client}
      volumes:
        - name: client-tls
          secret:
            secretName: {{ include "keelson.clientSecret" . }}
            defaultMode: 0440
---
# Keeps the members from starting an empty cluster if all volumes are lost.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-initialized
  labels: {{- include "keelson.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "1"
data:
  ETCD_INITIAL_CLUSTER_STATE: existing
{{- end }}
