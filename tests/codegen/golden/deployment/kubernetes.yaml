# raft-election on Kubernetes 1.28 or later. Each pod takes its node name from its StatefulSet index.
# Before you run `kubectl apply -f kubernetes.yaml`, push the image, set its name below, and store the TLS files:
#     kubectl create configmap raft-election-certificates --from-file=authority.pem \
#         --from-file=node1.pem --from-file=node2.pem --from-file=node3.pem
#     kubectl create secret generic raft-election-keys \
#         --from-file=node1.key --from-file=node2.key --from-file=node3.key
apiVersion: v1
kind: ConfigMap
metadata:
  name: raft-election
  labels: {app.kubernetes.io/name: raft-election}
data:
  node.toml: |
    cluster = "raft-election"
    state = "/var/lib/raft-election/{node}.state"
    # `*` stands for all IPv4 and IPv6 addresses.
    listen = "*:7000"
    http = "*:8000"

    [members]
    node1 = "raft-election-1.raft-election:7000"
    node2 = "raft-election-2.raft-election:7000"
    node3 = "raft-election-3.raft-election:7000"

    [tls]
    certificate = "/etc/raft-election-tls/{node}.pem"
    key = "/etc/raft-election-key/node.key"
    authority = "/etc/raft-election-tls/authority.pem"
---
# A headless Service gives each pod a DNS name. Pods must be able to find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: raft-election
  labels: {app.kubernetes.io/name: raft-election}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: raft-election}
  ports:
    - {name: nodes, port: 7000, targetPort: nodes}
    - {name: http, port: 8000, targetPort: http}
---
# The HTTP endpoints have no authentication, and /status shows a node's data. This policy has an effect only if the
# cluster's network plugin enforces it. It does not affect the probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raft-election
  labels: {app.kubernetes.io/name: raft-election}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: raft-election}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7000}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: raft-election}
    - ports: [{port: 8000}]
      from:
        # Give this label to the pods of this namespace that look for the leader or collect metrics.
        - podSelector:
            matchLabels: {raft-election-client: "true"}
        # For Prometheus in another namespace:
        #- namespaceSelector:
        #    matchLabels: {kubernetes.io/metadata.name: monitoring}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raft-election
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: raft-election, app.kubernetes.io/component: node}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raft-election
  labels: {app.kubernetes.io/name: raft-election, app.kubernetes.io/component: node}
spec:
  serviceName: raft-election
  # This must match [members] in the ConfigMap. Scaling does not change the membership of a running cluster. See
  # "Change the number of nodes" in Oneleader's manual.
  replicas: 3
  ordinals: {start: 1}
  # All pods must start at once, because none is ready before there is a leader. An update replaces one pod at a time,
  # and ignores the PodDisruptionBudget. Without the feature gate MaxUnavailableStatefulSet, it does not wait for another
  # pod that is down. It can then remove the quorum, so change the template only while all pods are ready:
  #     kubectl wait --for=jsonpath='{.status.readyReplicas}'=3 statefulset/raft-election
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 5
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app.kubernetes.io/name: raft-election, app.kubernetes.io/component: node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: raft-election, app.kubernetes.io/component: node}
    spec:
      automountServiceAccountToken: false
      # Keep this at least 5 s above the setting `handover` (5 s by default), or a leader is killed while it hands over.
      terminationGracePeriodSeconds: 10
      # Each pod needs a machine of its own, and otherwise stays pending, because losing a shared one can remove the
      # quorum. For a trial cluster with fewer machines, delete `minDomains`.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: raft-election, app.kubernetes.io/component: node}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: node
          image: raft-election:latest
          args: ["--node", "node$(POD_INDEX)", "/etc/raft-election/node.toml"]
          workingDir: /etc/raft-election
          env:
            - name: POD_INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            # For subcommands under `kubectl exec`.
            - {name: ONELEADER_NODE, value: "node$(POD_INDEX)"}
          ports:
            - {name: nodes, containerPort: 7000}
            - {name: http, containerPort: 8000}
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 1
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: state, mountPath: /var/lib/raft-election}
            - {name: config, mountPath: /etc/raft-election, readOnly: true}
            - {name: certificates, mountPath: /etc/raft-election-tls, readOnly: true}
            # A pod sees only its own key. It gets a renewed certificate while it runs, but a new key only when it restarts.
            - {name: keys, mountPath: /etc/raft-election-key/node.key, subPathExpr: "node$(POD_INDEX).key", readOnly: true}
      volumes:
        - name: config
          configMap: {name: raft-election}
        - name: certificates
          configMap: {name: raft-election-certificates}
        - name: keys
          secret: {secretName: raft-election-keys, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 64Mi}}
