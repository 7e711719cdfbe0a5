# Alerting rules for Quorate. Existing ZooKeeper alerting rules also work.
groups:
  - name: quorate
    rules:
      - alert: QuorateMemberDown
        # Without the job filter, this would match every Prometheus target.
        expr: up{job="quorate"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Member {{ $labels.instance }} is not responding.
          description: Check its log. A three-member cluster tolerates the loss of one member, but not two.

      - alert: QuorateNotServing
        expr: quorate_serving == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Member {{ $labels.instance }} is running but not serving clients.
          description: See its /readyz endpoint for the reason.

      - alert: QuorateVoterMissing
        # Even a member that Prometheus can scrape may be partitioned or belong to another cluster.
        expr: synced_followers < quorum_size - 1 and on (instance) quorate_serving
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Only {{ $value }} other voters are in sync with the leader {{ $labels.instance }}.
          description: Fault tolerance is reduced. Run quorate status to see which member is missing and why.

      - alert: QuorateMembersNotConnected
        # Two followers that cannot reach each other keep up with the leader, but cannot elect its successor.
        expr: quorate_unconnected_members > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not connected to {{ $value }} of the other members."
          description: The cluster may not survive the loss of its leader. Run quorate status on that host for details.

      - alert: QuorateDiskReplaced
        # The count is cluster-wide, and a restarted pod appears as a new instance.
        expr: >-
          max by (job) (quorate_autopilot_replaced_disks)
          > min_over_time((max by (job) (quorate_autopilot_replaced_disks))[1h:])
        labels:
          severity: warning
        annotations:
          summary: A member of {{ $labels.job }} has lost its data, and the autopilot has accepted its new disk.
          description: The leader's log identifies the member. Check that its data directory is on a persistent volume.

      - alert: QuorateFrequentElections
        # A rolling restart can change the leader once per member, so alert only if elections continue for longer.
        expr: increase(election_time_count[15m]) > 3
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The leader changed {{ $value | humanize }} times in 15 minutes, as seen by {{ $labels.instance }}.
          description: A member's network, disk or CPU is overloaded.

      - alert: QuorateMemberBehind
        expr: quorate_log_lag > 10000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} or one of its followers is {{ $value | humanize }} entries behind."
          description: The slowest member cannot keep up with the write load. Check its disk and network.

      - alert: QuorateSlowDisk
        expr: rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 100
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: An fsync on {{ $labels.instance }} takes {{ $value | humanize }} ms on average.
          description: Every write waits for an fsync on a majority of the members.

      - alert: QuorateDiskFull
        expr: quorate_disk_free_bytes / quorate_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk on {{ $labels.instance }} has only {{ $value | humanizePercentage }} free space.
          description: A server stops when its journal disk is full.

      - alert: QuorateDataAtRisk
        expr: quorate_storage_problems > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A disk or file problem puts {{ $labels.instance }} at risk of data loss.
          description: Do not restart it yet. Check its log and quorate status for next steps.

      - alert: QuorateDescriptors
        expr: open_file_descriptor_count / max_file_descriptor_count > 0.7
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its file descriptors."
          description: Raise the limit (ulimit -n, LimitNOFILE) before connections are rejected.

      - alert: QuorateRejectsConnections
        expr: increase(connection_rejected[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is rejecting connections because it reached a limit."
          description: The log shows which limit. Each client address is limited to maxClientCnxns connections.

      - alert: QuorateClientsWait
        expr: quorate_admission_queue_delay_seconds > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is queuing new connections."
          description: Do not restart anything. If this persists, give the members more CPU, or find the clients that keep connecting.

      - alert: QuorateStateNearLimit
        expr: >-
          quorate_state_used_bytes / quorate_state_limit_bytes >= 0.8
          or znode_count / quorate_znodes_limit >= 0.8
          or approximate_data_size / quorate_data_limit_bytes >= 0.8
          or global_sessions / quorate_sessions_limit >= 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of a tree or session limit."
          description: Run quorate status to see which limit. Look for a leak, or give all members more memory.

      - alert: QuorateClientsNearLimit
        expr: quorate_client_memory_lasting_bytes / quorate_client_memory_limit_bytes >= 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its memory for connections and watches."
          description: Look for a client that leaks them, or give the member more memory.

      - alert: QuorateClientsNeedAllMembers
        expr: >-
          sum by (job) (quorate_client_memory_lasting_bytes)
          > sum by (job) (quorate_client_memory_limit_bytes) - max by (job) (quorate_client_memory_limit_bytes)
          and count by (job) (quorate_client_memory_limit_bytes) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The connections and watches of {{ $labels.job }} would not fit if one member failed.
          description: Add an observer, or give the members more memory.

      - alert: QuorateCertificateExpires
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: A certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          description: Replace the certificate file. The server reloads it within a few seconds.

      - alert: QuorateReloadRejected
        expr: quorate_rejected_reloads > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has not reloaded a changed certificate, secret or user list.'
          description: A restart may fail or isolate the member. Run quorate status on its host first.

      - alert: QuorateAccessDiffers
        expr: quorate_differing_access > 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} and a connected server have different access settings.'
          description: One of them may admit unauthorized clients. Run quorate status on its host, which names the setting.
