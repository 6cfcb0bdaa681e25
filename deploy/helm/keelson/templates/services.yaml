apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "keelson.labels" . | nindent 4 }}
spec:
  selector: {{- include "keelson.memberLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379}
---
# Members must find each other and the initializer before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  labels: {{- include "keelson.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "keelson.labels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
