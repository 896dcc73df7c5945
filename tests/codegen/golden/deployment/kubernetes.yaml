# raft-election on Kubernetes 1.28 or later. Each pod takes its node name from its StatefulSet index.
# Before you run `kubectl apply -f kubernetes.yaml`, push the image, set its name below, and create the TLS secret:
#     kubectl create secret generic raft-election-tls --from-file=authority.pem \
#         --from-file=node1.pem --from-file=node1.key \
#         --from-file=node2.pem --from-file=node2.key \
#         --from-file=node3.pem --from-file=node3.key
# With this secret, every pod can read every node's key, so one compromised pod can impersonate any node. To give each
# pod its own key, use cert-manager's CSI driver instead of the secret and its volume.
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
    bootstrap = "all"

    [members]
    node1 = "raft-election-1.raft-election:7000"
    node2 = "raft-election-2.raft-election:7000"
    node3 = "raft-election-3.raft-election:7000"

    [tls]
    certificate = "/etc/raft-election-tls/{node}.pem"
    key = "/etc/raft-election-tls/{node}.key"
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
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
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
            - {name: tls, mountPath: /etc/raft-election-tls, readOnly: true}
      volumes:
        - name: config
          configMap: {name: raft-election}
        - name: tls
          secret: {secretName: raft-election-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 64Mi}}
