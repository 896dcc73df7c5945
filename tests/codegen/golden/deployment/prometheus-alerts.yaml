# Alerts for raft-election. Add the following to the Prometheus configuration:
#     rule_files: [prometheus-alerts.yaml]
#     scrape_configs:
#       - job_name: raft-election
#         static_configs: [{targets: ["node1.example.com:8000"]}]  # and all other nodes
# The label `namespace` and the nodes' setting `cluster` tell clusters apart. If several clusters agree on both, give the
# targets of each their own `oneleader_cluster` label.
groups:
  - name: raft-election
    rules:
      - alert: NoLeader
        expr: >-
          sum by (namespace, oneleader_cluster) (
            (oneleader_cluster_info{job="raft-election"} or ignoring (oneleader_cluster) last_over_time(oneleader_cluster_info{job="raft-election"}[1d]))
            * ignoring (oneleader_cluster) group_left () (oneleader_leader{job="raft-election",oneleader_cluster=""} or 0 * up{job="raft-election",oneleader_cluster=""})
            or on (namespace) (oneleader_leader{job="raft-election",oneleader_cluster=""} or 0 * up{job="raft-election",oneleader_cluster=""})
            or (oneleader_leader{job="raft-election",oneleader_cluster!=""} or 0 * up{job="raft-election",oneleader_cluster!=""})
          ) == 0
          or absent(oneleader_leader{job="raft-election"} or up{job="raft-election"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster raft-election has no leader.
          description: Search the nodes' logs for "has had no known leader", which is followed by the cause.

      - alert: TwoLeaders
        expr: >-
          sum by (namespace, oneleader_cluster) (
            oneleader_cluster_info{job="raft-election"}
            * ignoring (oneleader_cluster) group_left () oneleader_leader{job="raft-election",oneleader_cluster=""}
            or on (namespace) oneleader_leader{job="raft-election",oneleader_cluster=""}
            or oneleader_leader{job="raft-election",oneleader_cluster!=""}
          ) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Two nodes of raft-election have reported leadership for over a minute (split brain).
          description: The node with the lower fencing token has been deposed. Compare `leader` in their /status.

      - alert: TokenFell
        expr: >-
          (max by (namespace, oneleader_cluster) (
            oneleader_cluster_info{job="raft-election"}
            * ignoring (oneleader_cluster) group_left () oneleader_token{job="raft-election",oneleader_cluster=""}
            or on (namespace) oneleader_token{job="raft-election",oneleader_cluster=""}
            or oneleader_token{job="raft-election",oneleader_cluster!=""}
          ) > 0)
          < max by (namespace, oneleader_cluster) (
            (last_over_time(oneleader_cluster_info{job="raft-election"}[1d]) and ignoring (oneleader_cluster) count without (oneleader_cluster) (last_over_time(oneleader_cluster_info{job="raft-election"}[1d])) == 1)
            * ignoring (oneleader_cluster) group_left () max_over_time(oneleader_token{job="raft-election",oneleader_cluster=""}[1d])
            or on (namespace) max_over_time(oneleader_token{job="raft-election",oneleader_cluster=""}[1d])
            or max_over_time(oneleader_token{job="raft-election",oneleader_cluster!=""}[1d])
          )
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The leader of raft-election has a lower fencing token than an earlier leader.
          description: Nodes have lost their state or were restored from backups. Start over with the setting `tokens-above`.

      - alert: GuaranteeNotInForce
        expr: oneleader_exclusive{job="raft-election"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node of raft-election cannot guarantee one leader at a time.
          description: The field `exclusive.reason` of its /status gives the cause.

      - alert: NodeFailed
        expr: oneleader_failed{job="raft-election"} == 1 or up{job="raft-election"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node of raft-election has stopped or cannot be reached.
          description: Check its log for the cause. Do not delete its state file.

      - alert: WorkIsStuck
        expr: oneleader_overdue_blocks{job="raft-election"} > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: A node of raft-election is stuck in the work of an earlier term.
          description: Restart the service, and make its leadership block end when the leadership does.

      - alert: NodeCannotRejoin
        expr: oneleader_rejoining{job="raft-election"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node of raft-election has no state, and has neither rejoined nor founded the cluster.
          description: The field `rejoining` of its /status names the members that it is waiting for.

      - alert: CleanupOverrun
        expr: increase(oneleader_cleanup_overruns_total{job="raft-election"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: A leader of raft-election stopped its work too late, so it may have overlapped with the next one.
          description: Make the leadership block end sooner, or raise the setting `cleanup`.

      - alert: LeaderChangesOften
        expr: >-
          max by (namespace, oneleader_cluster) (
            oneleader_cluster_info{job="raft-election"}
            * ignoring (oneleader_cluster) group_left () changes(oneleader_leader_changed_timestamp_seconds{job="raft-election",oneleader_cluster=""}[1h])
            or on (namespace) changes(oneleader_leader_changed_timestamp_seconds{job="raft-election",oneleader_cluster=""}[1h])
            or changes(oneleader_leader_changed_timestamp_seconds{job="raft-election",oneleader_cluster!=""}[1h])
          ) > 10
        labels: {severity: warning}
        annotations:
          summary: The leader of raft-election keeps changing.
          description: The logs give the reason for each change. Check for network problems or timeouts that are too short.

      - alert: PeerNotConnected
        expr: oneleader_peer_connected{job="raft-election"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node of raft-election cannot reach a peer.
          description: The `peer` label names the peer. Look for `handshake_refused` and `connection_broken` in the logs of both.

      - alert: CertificateEnds
        expr: oneleader_certificate_ends_timestamp_seconds{job="raft-election"} - time() < 30 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: The certificate of a node of raft-election expires within 30 days.
          description: Renew the certificate. Peers reject a node whose certificate has expired.

      - alert: SlowStores
        expr: >-
          histogram_quantile(0.99, rate(oneleader_store_seconds_bucket{job="raft-election"}[10m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of a node of raft-election is slow.
          description: Votes wait for the disk, so elections and hand-overs are slow. Use a faster disk, or raise the timeouts.
