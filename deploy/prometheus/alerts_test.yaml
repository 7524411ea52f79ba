# What the alerts say of a cluster of three: promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 15s

tests:
  - name: a healthy cluster is quiet, in elections too
    interval: 15s
    input_series:
      - series: 'rowel_raft_leader{instance="ctl-1", job="rowel"}'
        values: 1x20 0 0x40
      - series: 'rowel_raft_leader{instance="ctl-2", job="rowel"}'
        values: 0x20 0 1x40
      - series: 'rowel_ready{instance="ctl-1", job="rowel"}'
        values: 1x20 0 1x40
      - series: 'up{instance="ctl-1", job="rowel"}'
        values: 1x61
      - series: 'rowel_failure_tolerance{instance="ctl-1", job="rowel"}'
        values: 1x61
      - series: 'rowel_members{instance="ctl-1", job="rowel", role="leader"}'
        values: 1x61
      - series: 'rowel_members{instance="ctl-1", job="rowel", role="voter"}'
        values: 2x61
      - series: 'rowel_queue_jobs{instance="ctl-1", job="rowel", partition="main", state="PENDING"}'
        values: 500x61
      - series: 'rowel_queue_jobs{instance="ctl-1", job="rowel", partition="main", state="RUNNING"}'
        values: 30x61
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: []

  - name: a loop is stuck, and its leader has handed over
    interval: 15s
    input_series:
      - series: 'rowel_loop_stuck{instance="ctl-1", job="rowel", loop="dispatch"}'
        values: 0x4 1x20
      - series: 'rowel_loop_stuck{instance="ctl-1", job="rowel", loop="scheduler"}'
        values: 0x24
      - series: 'rowel_loop_last_stall_timestamp_seconds{instance="ctl-1", job="rowel", loop="dispatch"}'
        values: _x5 75x300
    promql_expr_test:
      - expr: count by (alertname, loop) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="RowelLoopStuck", loop="dispatch"}', value: 1}
          - {labels: '{alertname="RowelLoopWasStuck", loop="dispatch"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 65m
        exp_samples: []

  - name: nobody leads
    interval: 15s
    input_series:
      - series: 'rowel_raft_leader{instance="ctl-1", job="rowel"}'
        values: 1x4 0x20
      - series: 'rowel_raft_leader{instance="ctl-2", job="rowel"}'
        values: 0x24
    alert_rule_test:
      - alertname: RowelNoLeader
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The Rowel cluster has no leader
              description: No job can be submitted or started; running jobs continue. Check `rowel status` and `rowel member list`.

  - name: a dead controller is named, and what that leaves
    interval: 15s
    input_series:
      - series: 'up{instance="ctl-3", job="rowel"}'
        values: 1x4 0x40
      - series: 'rowel_raft_leader{instance="ctl-1", job="rowel"}'
        values: 1x44
      - series: 'rowel_failure_tolerance{instance="ctl-1", job="rowel"}'
        values: 1x4 0x40
      - series: 'rowel_members{instance="ctl-1", job="rowel", role="leader"}'
        values: 1x44
      - series: 'rowel_members{instance="ctl-1", job="rowel", role="voter"}'
        values: 2x44
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - labels: '{alertname="RowelControllerGone", instance="ctl-3"}'
            value: 1
          - labels: '{alertname="RowelNoFailureTolerance", instance="ctl-1"}'
            value: 1

  - name: one controller alone never had any tolerance
    interval: 15s
    input_series:
      - series: 'rowel_raft_leader{instance="ctl-1", job="rowel"}'
        values: 1x40
      - series: 'rowel_failure_tolerance{instance="ctl-1", job="rowel"}'
        values: 0x40
      - series: 'rowel_members{instance="ctl-1", job="rowel", role="leader"}'
        values: 1x40
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples: []

  - name: jobs wait and none runs
    interval: 15s
    input_series:
      - series: 'rowel_queue_jobs{instance="ctl-1", job="rowel", partition="main", state="PENDING"}'
        values: 5x200
      - series: 'rowel_queue_jobs{instance="ctl-1", job="rowel", partition="main", state="RUNNING"}'
        values: 0x200
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - labels: '{alertname="RowelNothingStarts"}'
            value: 1

  - name: agent certificates are not renewed
    interval: 15s
    input_series:
      - series: 'rowel_agent_certificates{instance="ctl-1", job="rowel", state="expiring"}'
        values: 3x60
      - series: 'rowel_agent_certificates{instance="ctl-1", job="rowel", state="expired"}'
        values: 0x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples:
          - labels: '{alertname="RowelAgentCertificatesExpiring"}'
            value: 1

  - name: a follower's disk is full
    interval: 15s
    input_series:
      - series: 'rowel_member_storage_ok{instance="ctl-1", job="rowel", member="ctl-1"}'
        values: 1x20
      - series: 'rowel_member_storage_ok{instance="ctl-1", job="rowel", member="ctl-2"}'
        values: 0x20
    promql_expr_test:
      - expr: count by (alertname, member) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="RowelControllerStorageFault", member="ctl-2"}', value: 1}

  - name: scheduling rules fail
    interval: 15s
    input_series:
      - series: 'rowel_rule_failed_jobs{instance="ctl-1", job="rowel", plugin="shares"}'
        values: 2x30
      - series: 'rowel_rule_circuit_open{instance="ctl-1", job="rowel", plugin="shares"}'
        values: 0x30
      - series: 'rowel_rule_circuit_open{instance="ctl-1", job="rowel", plugin="carbon"}'
        values: 1x30
    promql_expr_test:
      - expr: count by (alertname, plugin) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="RowelRuleFails", plugin="shares"}', value: 1}
          - {labels: '{alertname="RowelRuleCircuitOpen", plugin="carbon"}', value: 1}

  - name: automations are stuck
    interval: 15s
    input_series:
      - series: 'rowel_automation_circuit_open{instance="ctl-1", job="rowel", plugin="heal"}'
        values: 1x80
      - series: 'rowel_automation_backlog_events{instance="ctl-1", job="rowel", plugin="heal"}'
        values: 20000x80
      - series: 'rowel_automation_runs{instance="ctl-1", job="rowel", plugin="export", state="retrying"}'
        values: 200x80
      - series: 'rowel_automation_runs{instance="ctl-1", job="rowel", plugin="export", state="waiting"}'
        values: 0x80
      - series: 'rowel_automation_runs{instance="ctl-2", job="rowel", plugin="export", state="waiting"}'
        values: 200x80
      - series: 'rowel_automation_runs{instance="ctl-1", job="rowel", plugin="power", state="waiting"}'
        values: 256x80
      - series: 'rowel_plugin_drains{instance="ctl-1", job="rowel", of="drained"}'
        values: 2x80
      - series: 'rowel_plugin_drains{instance="ctl-1", job="rowel", of="limit"}'
        values: 2x80
    promql_expr_test:
      - expr: count by (alertname, plugin) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="RowelAutomationCircuitOpen", plugin="heal"}', value: 1}
          - {labels: '{alertname="RowelAutomationBacklog", plugin="heal"}', value: 1}
          - {labels: '{alertname="RowelAutomationBacklog", plugin="power"}', value: 1}
          - {labels: '{alertname="RowelAutomationRunsFail", plugin="export"}', value: 1}
          - {labels: '{alertname="RowelDrainLimitReached"}', value: 1}

  - name: a health check has stopped, and another has failed briefly
    interval: 15s
    input_series:
      - series: 'rowel_check_fault_nodes{instance="ctl-1", job="rowel", check="disk"}'
        values: 3x80
      - series: 'rowel_check_fault_nodes{instance="ctl-1", job="rowel", check="gpu"}'
        values: 0x40 1x40
      - series: 'rowel_check_fault_nodes{instance="ctl-1", job="rowel", check="load"}'
        values: 0x80
    promql_expr_test:
      - expr: count by (alertname, check) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="RowelHealthCheckNotRunning", check="disk"}', value: 1}
