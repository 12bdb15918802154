# Three nodes. Build the image and create the Secret "cluster" first: see docs/operations/helm.md.
# kustomization.yaml adds TLS and users.
apiVersion: v1
kind: Service
metadata:
  name: cluster-nodes
spec:
  clusterIP: None
  # A node is ready only with a majority, so the nodes must find each other before that.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: cluster}
  ports:
    - {name: remoting, port: 4053}
---
apiVersion: v1
kind: Service
metadata:
  name: cluster
spec:
  selector: {app.kubernetes.io/name: cluster}
  ports:
    - {name: resp, port: 7379}
    - {name: http, port: 8379}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: cluster
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: cluster}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 4053}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: cluster}
    # These ports ask for credentials. To narrow them too, add `from` with your applications, Prometheus and these pods.
    - ports: [{port: 7379}, {port: 8379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cluster
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: cluster}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cluster
spec:
  serviceName: cluster-nodes
  replicas: 3
  # The first pod cannot become ready alone.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: cluster}
  template:
    metadata:
      labels: {app.kubernetes.io/name: cluster}
    spec:
      terminationGracePeriodSeconds: 670
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # With three zones, write DoNotSchedule. That starts no pod on a machine without a zone.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: cluster}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: cluster}
      containers:
        - name: node
          image: localhost/cluster:0.7.0-preview
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # A pod that is to stop serves until the others can do without it, but at most this long. The grace period covers that.
            - {name: CLUSTER_STOP_WAIT, value: 10m}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: cluster-nodes.$(NAMESPACE).svc.cluster.local
            - name: SCHEME
              value: akka.tcp
            # For `kubectl exec cluster-0 -- cluster status`.
            - name: CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: cluster, key: secret}}
          args:
            # Another name of `start`. With it, a cluster that stores no settings can also go back to release 0.6.0.
            - node
            - --config=/etc/cluster/cluster.conf
            - -Dcluster.secret-file=/etc/cluster/secret
            - -Dcluster.node-name=$(POD)
            - -Dcluster.bootstrap-expect=3
            - -Dcluster.http.host=0.0.0.0
            - -Dcluster.resp.host=0.0.0.0
            - -Dcluster.resp.announce-host=$(POD).$(DOMAIN)
            - -Dakka.remote.dot-netty.tcp.hostname=$(POD).$(DOMAIN)
            - >-
              -Dakka.cluster.seed-nodes=["$(SCHEME)://cluster@cluster-0.$(DOMAIN):4053",
              "$(SCHEME)://cluster@cluster-1.$(DOMAIN):4053",
              "$(SCHEME)://cluster@cluster-2.$(DOMAIN):4053"]
          ports:
            - {name: resp, containerPort: 7379}
            - {name: http, containerPort: 8379}
            - {name: remoting, containerPort: 4053}
          # SIGTERM may close the client port at once, and the Service takes a moment to drop the pod.
          lifecycle:
            preStop:
              exec: {command: [sleep, "10"]}
          # Only readiness depends on other nodes: a restart does not bring a majority back.
          startupProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 2
            failureThreshold: 60
            terminationGracePeriodSeconds: 70
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 70
          # It holds a rolling restart until the replicas have caught up, and ignores trouble that all pods share.
          readinessProbe:
            httpGet: {path: /health/serving, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/cluster}
            - {name: config, mountPath: /etc/cluster, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          secret: {secretName: cluster}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
