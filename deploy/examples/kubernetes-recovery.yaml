# Makes keelson-0 the only member, after a majority has lost its volumes. Read docs/store/kubernetes.md first.
apiVersion: v1
kind: Pod
metadata:
  name: keelson-recovery
spec:
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    fsGroup: 65532
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: kvd
      image: keelson:latest
      imagePullPolicy: IfNotPresent
      args: [--name=keelson-0, --force-new-cluster]
      env:
        - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://127.0.0.1:2379"}
        - {name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381"}
        - {name: ETCD_QUOTA_BACKEND_BYTES, value: "-1"}
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      readinessProbe:
        httpGet: {path: /readyz, port: 2381}
        periodSeconds: 2
      volumeMounts:
        - {name: data, mountPath: /var/lib/keelson}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-keelson-0}
