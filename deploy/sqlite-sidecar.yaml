# An application with a SQLite file, and a sidecar that restores and replicates that file. It needs Kubernetes 1.29 or later.
# docs/sqlite/README.md says what to change. Create the Secret "app-replica" first.
apiVersion: v1
kind: ConfigMap
metadata: {name: app-replica}
data:
  litestream.yml: |
    addr: "0.0.0.0:9090"
    dbs:
      - path: /data/app.db
        replica:
          url: ${REPLICA_URL}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: app}
spec:
  # One writer only. A StatefulSet ends the old pod before it starts the new one.
  replicas: 1
  serviceName: app
  selector:
    matchLabels: {app.kubernetes.io/name: app}
  template:
    metadata:
      labels: {app.kubernetes.io/name: app}
    spec:
      # The application's own stop, and 30 s for the final sync.
      terminationGracePeriodSeconds: 60
      # Both containers write the database and its -wal and -shm files, so they run as one user.
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # With this restart policy it runs beside the application, starts before it, and stops after it.
        - name: replicator
          restartPolicy: Always
          image: localhost/cluster:0.7.0-preview
          # If the volume and the backup disagree, it exits, and its log says how to choose. The application then does not start.
          args: [sqlite, replicate, -config, /etc/replica/litestream.yml]
          envFrom:
            - secretRef: {name: app-replica}
          ports:
            - {name: metrics, containerPort: 9090}
          # The application starts when the restore has ended. This allows it an hour.
          startupProbe:
            httpGet: {path: /health/started, port: metrics}
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /health/live, port: metrics}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: replica, mountPath: /etc/replica, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      containers:
        - name: app
          image: localhost/app:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        - {name: replica, configMap: {name: app-replica}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
