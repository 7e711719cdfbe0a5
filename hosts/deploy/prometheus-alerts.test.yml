# promtool test rules prometheus-alerts.test.yml
rule_files: [prometheus-alerts.yml]
evaluation_interval: 30s
tests:
  - name: A member that does not answer, and one that has no leader
    interval: 30s
    input_series:
      - { series: 'up{job="quorate", instance="a"}', values: '1 1 0x10' }
      - { series: 'up{job="quorate", instance="b"}', values: '1x12' }
      - { series: 'up{job="other", instance="c"}', values: '0x12' }
      - { series: 'quorate_serving{job="quorate", instance="b"}', values: '1 1 0x10' }
    alert_rule_test:
      - { alertname: QuorateMemberDown, eval_time: 90s }
      - alertname: QuorateMemberDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: quorate, instance: a }
            exp_annotations:
              summary: Member a is not responding.
              description: Check its log. A three-member cluster tolerates the loss of one member, but not two.
      - alertname: QuorateNotServing
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: quorate, instance: b }
            exp_annotations:
              summary: Member b is running but not serving clients.
              description: See its /readyz endpoint for the reason.

  - name: Elections that go on raise an alert, and those of rolling restarts do not
    interval: 1m
    input_series:
      - { series: 'election_time_count{instance="unstable"}', values: '1+1x60' }
      # Each member leads when it is restarted. This one is the first, so its count begins again.
      - { series: 'election_time_count{instance="one restart"}', values: '5x15 1 2 3x42' }
      - { series: 'election_time_count{instance="three restarts"}', values: '5x15 1 2 3x2 1 2 3x2 1 2 3x32' }
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 1h
        exp_samples:
          - { labels: '{instance="unstable"}', value: 1 }

  - name: The other alerts, at a member with all troubles and at a healthy one
    interval: 1m
    input_series:
      - { series: 'synced_followers{instance="a"}', values: '1x20' }
      - { series: 'quorum_size{instance="a"}', values: '3x20' }
      - { series: 'quorate_serving{instance="a"}', values: '1x20' }
      - { series: 'synced_followers{instance="b"}', values: '2x20' }
      - { series: 'quorum_size{instance="b"}', values: '3x20' }
      - { series: 'quorate_serving{instance="b"}', values: '1x20' }
      - { series: 'quorate_unconnected_members{instance="a"}', values: '1x20' }
      - { series: 'quorate_unconnected_members{instance="b"}', values: '0x20' }
      - { series: 'quorate_log_lag{instance="a"}', values: '20000x20' }
      - { series: 'quorate_log_lag{instance="b"}', values: '20x20' }
      - { series: 'fsynctime_sum{instance="a"}', values: '0+30000x20' }
      - { series: 'fsynctime_count{instance="a"}', values: '0+100x20' }
      - { series: 'fsynctime_sum{instance="b"}', values: '0+300x20' }
      - { series: 'fsynctime_count{instance="b"}', values: '0+100x20' }
      - { series: 'quorate_disk_free_bytes{instance="a"}', values: '5x20' }
      - { series: 'quorate_disk_size_bytes{instance="a"}', values: '100x20' }
      - { series: 'quorate_disk_free_bytes{instance="b"}', values: '50x20' }
      - { series: 'quorate_disk_size_bytes{instance="b"}', values: '100x20' }
      - { series: 'open_file_descriptor_count{instance="a"}', values: '900x20' }
      - { series: 'max_file_descriptor_count{instance="a"}', values: '1000x20' }
      - { series: 'open_file_descriptor_count{instance="b"}', values: '100x20' }
      - { series: 'max_file_descriptor_count{instance="b"}', values: '1000x20' }
      - { series: 'connection_rejected{instance="a"}', values: '0+10x20' }
      - { series: 'connection_rejected{instance="b"}', values: '10x20' }
      - { series: 'quorate_certificate_expiry_timestamp_seconds{instance="a"}', values: '864000x20' }
      - { series: 'quorate_certificate_expiry_timestamp_seconds{instance="b"}', values: '8640000x20' }
      - { series: 'quorate_admission_queue_delay_seconds{instance="a"}', values: '3x20' }
      - { series: 'quorate_admission_queue_delay_seconds{instance="b"}', values: '0x13 3 3 0x4' }
      - { series: 'quorate_rejected_reloads{instance="a"}', values: '1x20' }
      - { series: 'quorate_rejected_reloads{instance="b"}', values: '0x20' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateCertificateExpires", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateClientsWait", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateDescriptors", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateDiskFull", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateMemberBehind", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateMembersNotConnected", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateRejectsConnections", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateReloadRejected", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateSlowDisk", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateVoterMissing", instance="a"}', value: 1 }

  - name: access settings that differ for longer than a rolling restart
    interval: 1m
    input_series:
      - { series: 'quorate_differing_access{instance="a"}', values: '1x20' }
      - { series: 'quorate_differing_access{instance="b"}', values: '0 2x19' }
      - { series: 'quorate_differing_access{instance="c"}', values: '0x20' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="QuorateAccessDiffers", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{instance="a"}', value: 1 }

  - name: budgets that are nearly full
    interval: 1m
    input_series:
      - { series: 'quorate_state_used_bytes{instance="a"}', values: '80x20' }
      - { series: 'quorate_state_limit_bytes{instance="a"}', values: '100x20' }
      - { series: 'quorate_state_used_bytes{instance="b"}', values: '79x20' }
      - { series: 'quorate_state_limit_bytes{instance="b"}', values: '100x20' }
      - { series: 'znode_count{instance="c"}', values: '90x20' }
      - { series: 'quorate_znodes_limit{instance="c"}', values: '100x20' }
      - { series: 'quorate_client_memory_lasting_bytes{job="full", instance="a"}', values: '80x20' }
      - { series: 'quorate_client_memory_limit_bytes{job="full", instance="a"}', values: '100x20' }
      - { series: 'quorate_client_memory_lasting_bytes{job="full", instance="b"}', values: '30x20' }
      - { series: 'quorate_client_memory_limit_bytes{job="full", instance="b"}', values: '100x20' }
      - { series: 'quorate_client_memory_lasting_bytes{job="roomy", instance="c"}', values: '50x20' }
      - { series: 'quorate_client_memory_limit_bytes{job="roomy", instance="c"}', values: '100x20' }
      - { series: 'quorate_client_memory_lasting_bytes{job="roomy", instance="d"}', values: '50x20' }
      - { series: 'quorate_client_memory_limit_bytes{job="roomy", instance="d"}', values: '100x20' }
      - { series: 'quorate_client_memory_lasting_bytes{job="single", instance="e"}', values: '50x20' }
      - { series: 'quorate_client_memory_limit_bytes{job="single", instance="e"}', values: '100x20' }
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateClientsNearLimit", job="full", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateClientsNeedAllMembers", job="full"}', value: 1 }
          - { labels: '{alertname="QuorateStateNearLimit", instance="a"}', value: 1 }
          - { labels: '{alertname="QuorateStateNearLimit", instance="c"}', value: 1 }

  - name: a replaced disk, also if the pods have new addresses; an old replacement that a new member learns of does not count
    interval: 1m
    input_series:
      - { series: 'quorate_autopilot_replaced_disks{job="lost", instance="a"}', values: '0x9 stale' }
      - { series: 'quorate_autopilot_replaced_disks{job="lost", instance="b"}', values: '_x10 1x80' }
      - { series: 'quorate_autopilot_replaced_disks{job="grown", instance="c"}', values: '2x90' }
      - { series: 'quorate_autopilot_replaced_disks{job="grown", instance="d"}', values: '0x9 2x80' }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateDiskReplaced", job="lost"}', value: 1 }
      - { expr: ALERTS, eval_time: 80m }
