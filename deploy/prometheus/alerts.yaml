# Prometheus alerting rules, each with a remedy. docs/reference/metrics.md describes every metric.
# Check a change with: promtool check rules alerts.yaml
groups:
  - name: rowel-controllers
    rules:
      - alert: RowelNoLeader
        expr: max(rowel_raft_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The Rowel cluster has no leader
          description: No job can be submitted or started; running jobs continue. Check `rowel status` and `rowel member list`.
      - alert: RowelTwoLeaders
        expr: sum(rowel_raft_leader) > 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} controllers report that they are the leader"
          description: Either Prometheus scrapes two clusters under one job name, or the controllers cannot reach each other.
      - alert: RowelControllerNotReady
        expr: rowel_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} is not ready"
          description: "Its /readyz gives the reason, and its log has a line for each readiness change."
      - alert: RowelLoopStuck
        expr: rowel_loop_stuck == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Loop {{ $labels.loop }} of controller {{ $labels.instance }} is stuck"
          description: "`rowel status` says where it waits. Repair that, or restart the controller."
      - alert: RowelLoopWasStuck
        expr: time() - rowel_loop_last_stall_timestamp_seconds < 3600
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} has handed over or exited, because loop {{ $labels.loop }} was stuck"
          description: Its log says where the loop waited.
      - alert: RowelNameServiceHangs
        expr: rowel_name_service_ok == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Lookups of users or groups hang on controller {{ $labels.instance }}"
          description: Submissions may be refused while it leads. Check the directory server, sssd or nscd.
      - alert: RowelLogLinesDropped
        expr: increase(rowel_log_dropped_lines_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The log of controller {{ $labels.instance }} is blocked or full"
          description: Check the reader of its standard error, such as journald or the container runtime.
      - alert: RowelControllerGone
        expr: up{job="rowel"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} is unreachable"
          description: "If it exited with code 70, the last lines of its log give the reason: see docs/backup.md."
      - alert: RowelNoFailureTolerance
        expr: rowel_failure_tolerance < 1 and rowel_raft_leader == 1 and on (instance) sum by (instance) (rowel_members{role=~"leader|voter"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One more failure stops the cluster
          description: "`rowel member list` shows which controller is unreachable or lagging."
      - alert: RowelStatesDiffer
        expr: rowel_state_dissenters > 0
        labels: {severity: critical}
        annotations:
          summary: "State divergence on {{ $value }} controllers"
          description: "They exit and quarantine their stores: see docs/backup.md."
      - alert: RowelDiskSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(rowel_raft_append_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of controller {{ $labels.instance }} takes more than 100 ms for a log entry"
          description: Submissions are delayed, and elections become likely. Give raft.db a disk of its own.
      - alert: RowelDiskFillsUp
        expr: rowel_disk_free_bytes < 1e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} has {{ $value | humanize1024 }}B left"
          description: Submissions are rejected when free space falls below raft.disk_reserve.
      - alert: RowelDiskLacksInodes
        expr: rowel_disk_free_inodes < 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} has {{ $value }} free inodes"
          description: Submissions are rejected below 64. Delete files on the file system of its data_dir.
      - alert: RowelControllerStorageFault
        expr: min by (member) (rowel_member_storage_ok) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.member }} is below raft.disk_reserve, or cannot write its job history"
          description: "`rowel status` says which. The controller exits if it cannot write the Raft log."
  - name: rowel-certificates
    rules:
      - alert: RowelAgentCertificatesExpiring
        expr: max(rowel_agent_certificates{state="expiring"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} agent certificates expire soon"
          description: "`rowel status` names the nodes and says why they were not renewed."
      - alert: RowelAgentCertificatesExpired
        expr: max(rowel_agent_certificates{state="expired"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} agent certificates have expired"
          description: "These agents cannot reconnect, so their jobs fail after the next failover. `rowel tls list` names them."
      - alert: RowelJoinTokenExpiring
        expr: max(rowel_join_tokens_expiring) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} reusable join tokens expire soon, or have expired"
          description: "Diskless nodes cannot return from a reboot after that. `rowel status` names the tokens: see docs/deployment.md."
  - name: rowel-jobs
    rules:
      - alert: RowelHistoryBehind
        expr: rowel_history_lag > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Job history of {{ $labels.instance }} is lagging"
          description: Its log says why; nothing is lost, but the state grows until the history has caught up.
      - alert: RowelArchiveBehind
        expr: rowel_archive_ok == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Job history cannot be copied to PostgreSQL
          description: "`rowel status` says why. Nothing is lost: the controllers keep what the database lacks."
      - alert: RowelBackupFails
        expr: min(rowel_backup_ok) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The scheduled backup has failed, is overdue, or has lost most of the job history
          description: "`rowel status` says which. After the repair, run `systemctl start rowel-backup` on that controller."
      - alert: RowelSettingsNotApplied
        expr: sum by (kind) (rowel_shared_settings_differences{kind=~"pending|blocked|failed|missing"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} daemons have not applied the shared settings: {{ $labels.kind }}"
          description: "`rowel status` names them, with the cause. `rowel config rollback` takes the last change back."
      - alert: RowelPolicyFails
        expr: increase(rowel_scheduler_fallbacks_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The scheduling policy failed and the embedded policy was used {{ $value | humanize }} times"
          description: "`rowel plugin show NAME` has the last fault."
      - alert: RowelPolicyCircuitOpen
        expr: max by (policy) (rowel_policy_circuit_open) == 1
        labels: {severity: warning}
        annotations:
          summary: "The circuit breaker of policy {{ $labels.policy }} is open"
          description: "Fix the policy, then run `rowel plugin reset NAME`."
      - alert: RowelRuleFails
        expr: max by (plugin) (rowel_rule_failed_jobs) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The scheduling rule {{ $labels.plugin }} fails for {{ $value }} jobs"
          description: "Other jobs are not affected. `rowel status` names the first job and the line of the rule."
      - alert: RowelRuleCircuitOpen
        expr: max by (plugin) (rowel_rule_circuit_open) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The scheduling rule {{ $labels.plugin }} fails for all jobs"
          description: "Its on_failure decides about new jobs. `rowel status` has the fault. The rule is retried automatically."
      - alert: RowelHealthCheckNotRunning
        expr: max by (check) (rowel_check_fault_nodes) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The health check {{ $labels.check }} is not running on {{ $value }} nodes"
          description: "They take jobs unchecked, unless its on_failure is drain. `rowel status` has the fault. The check is retried automatically."
      - alert: RowelAutomationCircuitOpen
        expr: max by (plugin) (rowel_automation_circuit_open) == 1
        labels: {severity: warning}
        annotations:
          summary: "The automation {{ $labels.plugin }} is not running"
          description: "Its events wait. `rowel plugin show NAME` has the fault. Fix it, then run `rowel plugin reset NAME`."
      - alert: RowelAutomationBacklog
        expr: |
          max by (plugin) (rowel_automation_backlog_events) > 10000
          or min by (plugin) (rowel_automation_runs{state="waiting"}) > 100
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The automation {{ $labels.plugin }} is falling behind"
          description: "Beyond 100,000 waiting events it loses them. `rowel plugin runs` shows whether a command is slow."
      - alert: RowelAutomationRunsFail
        expr: max by (plugin) (rowel_automation_runs{state="retrying"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} runs of the automation {{ $labels.plugin }} keep failing"
          description: "`rowel plugin runs` has their errors. Fix the command, or skip the runs."
      - alert: RowelDrainLimitReached
        expr: |
          max(rowel_plugin_drains{of="drained"}) >= max(rowel_plugin_drains{of="limit"}) > 0
          or max(rowel_plugin_drains{of="withheld"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Plugins have reached the drain limit
          description: "Further unhealthy nodes stay in service. `rowel nodes` has the reasons; look for a shared cause."
      - alert: RowelNothingStarts
        expr: |
          sum(max by (partition) (rowel_queue_jobs{state="PENDING"})) > 0
          and sum(max by (partition) (rowel_queue_jobs{state="RUNNING"})) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Jobs are pending, and none is running
          description: "`rowel explain JOB` shows why a job is pending, and `rowel nodes` whether nodes are down or drained."
      - alert: RowelNodesAvoided
        expr: max(rowel_nodes_avoided) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes cannot start some users' jobs"
          description: "`rowel status` names the nodes and the cause: their name service or their spool."
      - alert: RowelNodesDown
        expr: max(rowel_nodes{state="DOWN"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are down"
          description: "`rowel nodes` lists them and since when they are down."
