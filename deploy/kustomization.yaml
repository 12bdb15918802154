# kubernetes.yaml for production: TLS on every port, ACL users, and one pod to a machine. Apply it with `kubectl apply -k deploy`.
# Create the Secrets "cluster" and "cluster-tls" first: see docs/operations/helm.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [kubernetes.yaml]
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: cluster}
      spec:
        template:
          spec:
            affinity:
              podAntiAffinity:
                requiredDuringSchedulingIgnoredDuringExecution:
                  - topologyKey: kubernetes.io/hostname
                    labelSelector:
                      matchLabels: {app.kubernetes.io/name: cluster}
            containers:
              - name: node
                env:
                  - {name: SCHEME, value: akka.ssl.tcp}
                  - {name: SSL_CERT_FILE, value: /etc/cluster-tls/ca.crt}
                  - {name: CLUSTER_AT, value: "https://127.0.0.1:8379"}
                volumeMounts:
                  - {name: tls, mountPath: /etc/cluster-tls, readOnly: true}
            volumes:
              - name: tls
                secret: {secretName: cluster-tls}
  - target: {kind: StatefulSet, name: cluster}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -Dcluster.tls.certificate=/etc/cluster-tls/tls.crt}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -Dcluster.tls.key=/etc/cluster-tls/tls.key}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -Dcluster.resp.tls=on}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -Dcluster.resp.acl-file=/etc/cluster/users.acl}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -Dcluster.http.require-tls=auto}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -Dcluster.http.require-credentials=auto}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: -Dcluster.log-format=json}
