{{- $domain := include "keelson.domain" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "keelson.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-members
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel
  # DNS caches may return a pod's former address for this long.
  minReadySeconds: 30
  selector:
    matchLabels: {{- include "keelson.memberLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "keelson.memberLabels" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "keelson.pod" . | nindent 6 }}
      # After scaling down, a member serves on until the absent members are removed.
      terminationGracePeriodSeconds: 90
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "keelson.memberLabels" . | nindent 20 }}
      containers:
        - name: kvd
          {{- include "keelson.container" . | nindent 10 }}
          args:
            - --name=$(POD)
            - --initial-advertise-peer-urls=https://$(POD).{{ $domain }}:2380
            {{- include "keelson.peerArgs" . | nindent 12 }}
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --quota-backend-bytes={{ include "keelson.quotaBytes" . }}
            - --auto-compaction-retention={{ .Values.historyRetention }}
            - --client-cert-auth
            - --trusted-ca-file=/etc/keelson/member/ca.crt
            - --cert-file=/etc/keelson/member/tls.crt
            - --key-file=/etc/keelson/member/tls.key
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # The image sets these two variables.
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "https://0.0.0.0:2379"}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "https://$(POD).{{ $domain }}:2379"}
            - {name: KVCTL_ENDPOINTS, value: "https://$(POD).{{ $domain }}:2379"}
            - {name: KVCTL_CACERT, value: /etc/keelson/client/ca.crt}
            - {name: KVCTL_CERT, value: /etc/keelson/client/tls.crt}
            - {name: KVCTL_KEY, value: /etc/keelson/client/tls.key}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # An empty member opens this port only when it has joined. A restart would not help it.
          startupProbe:
            tcpSocket: {port: metrics}
            periodSeconds: 2
            failureThreshold: 1000000
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/keelson}
            - {name: member-tls, mountPath: /etc/keelson/member}
            - {name: client-tls, mountPath: /etc/keelson/client}
      volumes:
        - name: member-tls
          secret:
            secretName: {{ include "keelson.memberSecret" . }}
            defaultMode: 0440
        - name: client-tls
          secret:
            secretName: {{ include "keelson.clientSecret" . }}
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
