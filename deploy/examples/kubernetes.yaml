# Three members of a store in Kubernetes, from the image of `./dev image`. Pods reach it at keelson:2379.
# docs/store/kubernetes.md has the commands, and describes the Helm chart, which adds TLS.
apiVersion: v1
kind: Service
metadata:
  name: keelson
spec:
  selector: {app: keelson}
  ports:
    - {name: client, port: 2379}
---
# Names for the members, also for those that are not ready yet: they have to find each other first.
apiVersion: v1
kind: Service
metadata:
  name: keelson-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: keelson}
  ports:
    - {name: peer, port: 2380}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: keelson
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: keelson}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: keelson
spec:
  serviceName: keelson-members
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 30  # DNS caches may return a pod's former address for this long.
  selector:
    matchLabels: {app: keelson}
  template:
    metadata:
      labels: {app: keelson}
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      terminationGracePeriodSeconds: 90
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: keelson}
      containers:
        - name: kvd
          image: keelson:latest
          imagePullPolicy: IfNotPresent
          args: [--auto-join, "--initializer-url=http://keelson-init:2380"]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          env:
            - name: ETCD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # Stores in different namespaces have the same URLs, and need different ids.
            - name: ETCD_INITIAL_CLUSTER_TOKEN
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: ETCD_LISTEN_PEER_URLS
              value: http://0.0.0.0:2380
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: http://$(ETCD_NAME).keelson-members:2380
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: http://$(ETCD_NAME).keelson-members:2379
            - name: ETCD_INITIAL_CLUSTER
              value: "keelson-0=http://keelson-0.keelson-members:2380,keelson-1=http://keelson-1.keelson-members:2380,\
                keelson-2=http://keelson-2.keelson-members:2380"
            - name: ETCD_OPTIONAL_MEMBERS
              value: keelson-3=http://keelson-3.keelson-members:2380,keelson-4=http://keelson-4.keelson-members:2380
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
          readinessProbe:
            httpGet: {path: /readyz, port: client}
            periodSeconds: 2
          # The client port opens once there is a majority; a member that waits for it is well.
          livenessProbe:
            tcpSocket: {port: peer}
            periodSeconds: 10
            failureThreshold: 6
          volumeMounts:
            - {name: data, mountPath: /var/lib/keelson}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: keelson-init
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {job-name: keelson-init}
  ports:
    - {name: peer, port: 2380}
---
# The members start a new cluster only while this Job runs. It ends when they have a leader.
# Kubernetes does not let a Job change, so keep its image when you upgrade.
apiVersion: batch/v1
kind: Job
metadata:
  name: keelson-init
spec:
  template:
    spec:
      restartPolicy: OnFailure
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: kvd
          image: keelson:latest
          imagePullPolicy: IfNotPresent
          args:
            - --auto-join
            - --initializer-url=http://keelson-init:2380
            - --initial-advertise-peer-urls=http://keelson-init:2380
            - --listen-peer-urls=http://0.0.0.0:2380
            - "--initial-cluster=keelson-0=http://keelson-0.keelson-members:2380,\
              keelson-1=http://keelson-1.keelson-members:2380,keelson-2=http://keelson-2.keelson-members:2380"
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
