# Alert rules for the metrics of Quorate. The alert rules for ZooKeeper work as well.
groups:
  - name: quorate
    rules:
      - alert: QuorateMemberDown
        # Without a filter for the job, every target of this Prometheus would count.
        expr: up{job="quorate"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Member {{ $labels.instance }} does not answer.
          description: Look at its log. An ensemble of three serves without one member, but not without two.

      - alert: QuorateNotServing
        expr: quorate_serving == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Member {{ $labels.instance }} runs, but serves no clients.
          description: Its page /readyz says why.

      - alert: QuorateVoterMissing
        # Also a member that answers Prometheus can be cut off, or belong to another ensemble.
        expr: synced_followers < quorum_size - 1 and on (instance) quorate_serving
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Only {{ $value }} other voters keep up with the leader {{ $labels.instance }}.
          description: The ensemble survives fewer failures. quorate status says which member is missing, and why.

      - alert: QuorateMembersNotConnected
        # Two followers that cannot reach each other keep up with the leader, but cannot elect its successor.
        expr: quorate_unconnected_members > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not connected to {{ $value }} of the other members."
          description: The ensemble may not survive the loss of its leader. quorate status on that machine says why.

      - alert: QuorateDiskReplaced
        # The number belongs to the whole ensemble, and a restarted pod is another instance.
        expr: >-
          max by (job) (quorate_autopilot_replaced_disks)
          > min_over_time((max by (job) (quorate_autopilot_replaced_disks))[1h:])
        labels:
          severity: warning
        annotations:
          summary: A member of {{ $labels.job }} has lost its data, and the autopilot has accepted its new disk.
          description: The leader's log names the member. Check that its data folder is on a volume that lasts.

      - alert: QuorateFrequentElections
        # A rolling restart can change the leader once for each member. So the elections must go on for longer than that.
        expr: increase(election_time_count[15m]) > 3
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The leader changed {{ $value | humanize }} times in 15 minutes, as {{ $labels.instance }} saw it.
          description: The network, the disk or the processor of a member is overloaded.

      - alert: QuorateMemberBehind
        expr: quorate_log_lag > 10000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} or a follower of it lacks {{ $value | humanize }} entries."
          description: The slowest member cannot keep up with the writes. Look at its disk and network.

      - alert: QuorateSlowDisk
        expr: rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 100
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A flush at {{ $labels.instance }} takes {{ $value | humanize }} ms on average.
          description: Every write waits for a flush on a majority of the members.

      - alert: QuorateDiskFull
        expr: quorate_disk_free_bytes / quorate_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} free.
          description: A server whose journal finds no space stops.

      - alert: QuorateDataAtRisk
        expr: quorate_storage_problems > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A problem of its disk or its files threatens the data of {{ $labels.instance }}.
          description: Do not restart it yet. Its log and quorate status say what to do.

      - alert: QuorateDescriptors
        expr: open_file_descriptor_count / max_file_descriptor_count > 0.7
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
          description: Raise the limit (ulimit -n, LimitNOFILE) before connections are refused.

      - alert: QuorateRefusesConnections
        expr: increase(connection_rejected[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses connections because of a limit."
          description: The log names the limit. A single address may have maxClientCnxns connections.

      - alert: QuorateClientsWait
        expr: quorate_admission_queue_delay_seconds > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps new connections waiting."
          description: Restart nothing. If it does not catch up, give the members more CPU, or find the clients that keep connecting.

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
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of a limit on the tree or on sessions."
          description: quorate status names the limit. Look for a leak, or give all members more memory.

      - alert: QuorateClientsNearLimit
        expr: quorate_client_memory_lasting_bytes / quorate_client_memory_limit_bytes >= 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory for connections and watches."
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
          summary: The connections and watches of {{ $labels.job }} would not fit on one member less.
          description: Add an observer, or give the members more memory.

      - alert: QuorateCertificateExpires
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          description: Replace its file. The server reads it again within a few seconds.

      - alert: QuorateReloadRefused
        expr: quorate_refused_reloads > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not use a changed certificate, secret or list of users.'
          description: A restart may fail, or cut the member off. Run quorate status on its machine first.
