package slurmschema

// base defines the types of v0.0.42 under Slurm's names. A definition is NAME { MEMBERS }. Within it, "TYPE:" gives the
// type of the names that follow, and NAME { MEMBERS } is a nested object. A member's name may end in:
//
//	!     Slurm's schema requires it
//	?     it is omitted if the record lacks it; any other missing member is encoded as its type's zero value
//	<KEY  its value is the record's KEY
//
// opt16, opt32, opt64 and optfloat are Slurm's numbers that may be unset or infinite.
const base = common + responses + queue + cluster + history + accounting + statistics + settings + requests

const common = `
uint16_no_val_struct { bool: set infinite  int32: number }
uint32_no_val_struct { bool: set infinite  int32: number }
uint64_no_val_struct { bool: set infinite  int64: number }
float64_no_val_struct { bool: set infinite  double: number }
process_exit_code_verbose { []string: status  opt32: return_code  signal { opt16: id  string: name } }
tres { string: type! name node?  int32: id task?  int64: count }
openapi_error { string: description error source  int32: error_number }
openapi_warning { string: description source }
openapi_meta {
	plugin { string: type name data_parser accounting_storage }
	client { string: source user group }
	[]string: command
	slurm { version { string: major minor micro }  string: release cluster }
}
`

// responses also have meta, errors and warnings.
const responses = `
openapi_resp { }
openapi_ping_array_resp { []controller_ping: pings! }
openapi_diag_resp { stats_msg: statistics! }
openapi_licenses_resp { []license: licenses!  opt64: last_update! }
openapi_shares_resp { shares_resp_msg: shares! }
openapi_job_info_resp { []job_info: jobs!  opt64: last_backfill! last_update! }
openapi_job_state_resp { []job_state_resp_job: jobs! }
openapi_job_submit_response { int32: job_id?  string: step_id? job_submit_user_msg? }
openapi_job_post_response { []job_array_response_msg_entry: results }
openapi_kill_job_resp { []kill_jobs_resp_job: status! }
openapi_kill_jobs_resp { []kill_jobs_resp_job: status! }
openapi_job_requeue_resp { []job_array_response_msg_entry: status! }
openapi_jobs_requeue_resp { [][]job_array_response_msg_entry: status! }
openapi_nodes_resp { []node: nodes!  opt64: last_update! }
openapi_partition_resp { []partition_info: partitions!  opt64: last_update! }
openapi_reservation_resp { []reservation_info: reservations!  opt64: last_update! }
openapi_reservation_mod_resp { []reservation_desc_msg: reservations! }
openapi_conf_resp { slurm_conf: slurm_conf  slurm_conf_meta: slurm_conf_meta }
openapi_sinfo_resp { []sinfo_data: sinfo! }

openapi_slurmdbd_ping_resp { []slurmdbd_ping: pings! }
openapi_slurmdbd_stats_resp { stats_rec: statistics! }
openapi_slurmdbd_conf_resp { slurmdbd_conf: slurmdbd_conf! }
openapi_slurmdbd_jobs_resp { []job: jobs! }
openapi_job_modify_resp { []string: results! }
openapi_accounts_resp { []account: accounts! }
openapi_users_resp { []user: users! }
openapi_assocs_resp { []assoc: associations! }
openapi_slurmdbd_qos_resp { []qos: qos! }
openapi_clusters_resp { []cluster_rec: clusters! }
openapi_tres_resp { []tres: TRES! }
openapi_wckey_resp { []wckey: wckeys! }
openapi_slurmdbd_config_resp {
	[]cluster_rec: clusters  []tres: tres  []account: accounts  []user: users  []qos: qos  []wckey: wckeys
	[]assoc: associations  []instance: instances
}
openapi_accounts_removed_resp { []string: removed_accounts! }
openapi_assocs_removed_resp { []string: removed_associations! }
openapi_slurmdbd_qos_removed_resp { []string: removed_qos! }
openapi_accounts_add_cond_resp_str { string: added_accounts! }
openapi_users_add_cond_resp_str { string: added_users! }
`

const queue = `
job_info {
	string: account admin_comment allocating_node array_task_string batch_features batch_host burst_buffer
		burst_buffer_state cluster cluster_features command comment container container_id cpus_per_tres cron
		current_working_directory dependency excluded_nodes extra failed_node features federation_origin
		federation_siblings_active federation_siblings_viable group_name het_job_id_set licenses mail_user mcs_label
		memory_per_tres name network nodes partition prefer qos required_nodes resv_name resv_ports scheduled_nodes
		selinux_context state_description state_reason system_comment tres_alloc_str tres_bind tres_freq tres_per_job
		tres_per_node tres_per_socket tres_per_task tres_req_str user_name wckey
		standard_error<stderr_expanded standard_input<stdin_expanded standard_output<stdout_expanded
	[]string: flags gres_detail job_size_str job_state mail_type profile shared
	bool: batch_flag contiguous hold reboot requeue
	int32: association_id core_spec group_id job_id maximum_switch_wait_time nice required_switches restart_cnt
		sockets_per_board thread_spec user_id
	opt16: cores_per_socket cpus_per_task minimum_cpus_per_node sockets_per_node tasks_per_board tasks_per_core
		tasks_per_node tasks_per_socket tasks_per_tres threads_per_core
	opt32: array_job_id array_max_tasks array_task_id cpu_frequency_governor cpu_frequency_maximum
		cpu_frequency_minimum cpus delay_boot het_job_id het_job_offset max_cpus max_nodes minimum_tmp_disk_per_node
		node_count priority tasks time_limit time_minimum
	opt64: accrue_time deadline eligible_time end_time last_sched_evaluation memory_per_cpu memory_per_node
		pre_sus_time preempt_time preemptable_time resize_time start_time submit_time suspend_time
	optfloat: billable_tres
	process_exit_code_verbose: derived_exit_code exit_code
	job_res: job_resources
	[]part_prio: priority_by_partition
	power { []string: flags }
}
job_res {
	[]string: select_type!  int32: cpus!  opt16: threads_per_core!
	nodes { int32: count  []string: select_type  string: list  bool: whole  []job_res_node: allocation }
}
job_res_node {
	int32: index!  string: name!  []job_res_socket: sockets!
	cpus { int32: count used }  memory { int64: used allocated }
}
job_res_socket { int32: index!  []job_res_core: cores! }
job_res_core { int32: index!  []string: status! }
part_prio { string: partition  int32: priority }
slurm_step_id { string: sluid step_id  opt32: job_id step_het_component }
job_state_resp_job { string: job_id!  []string: state! }
job_array_response_msg_entry { int32: job_id error_code  string: step_id error why }
kill_jobs_resp_job {
	string: step_id!  opt32: job_id!  error { string: string message  int32: code }  federation { string: sibling }
}
`

const cluster = `
controller_ping { string: hostname pinged mode  bool: responding! primary!  int64: latency }
license { string: LicenseName  int32: Total Used Free Reserved LastConsumed LastDeficit  bool: Remote  int64: LastUpdate }
node {
	string: address architecture burstbuffer_network_address cluster_name comment extra gpu_spec gres gres_drained
		gres_used hostname instance_id instance_type mcs_label name operating_system owner reason reason_set_by_user
		reservation specialized_cpus tres tres_used version
	[]string: active_features features next_state_after_reboot partitions state
	int32: alloc_cpus alloc_idle_cpus boards cores cpu_binding cpu_load cpus effective_cpus port res_cores_per_gpu
		sockets specialized_cores temporary_disk threads weight
	int64: alloc_memory real_memory specialized_memory
	opt64: boot_time free_mem last_busy reason_changed_at resume_after slurmd_start_time
	double: tres_weighted
	acct_gather_energy: energy
	external_sensors { }  power { }
}
acct_gather_energy {
	int32: average_watts  opt32: current_watts
	int64: base_consumed_energy consumed_energy previous_consumed_energy last_collected
}
partition_info {
	string: alternate cluster name node_sets  []string: select_type  int32: grace_time  opt32: suspend_time
	nodes { string: allowed_allocation configured  int32: total }
	accounts { string: allowed deny }  groups { string: allowed }  qos { string: allowed deny assigned }
	tres { string: billing_weights configured }  cpus { int32: task_binding total }
	defaults { int64: memory_per_cpu  opt64: partition_memory_per_cpu partition_memory_per_node  opt32: time  string: job }
	maximums {
		opt32: cpus_per_node cpus_per_socket nodes time  int64: memory_per_cpu  int32: shares  opt16: over_time_limit
		opt64: partition_memory_per_cpu partition_memory_per_node
		oversubscribe { int32: jobs  []string: flags }
	}
	minimums { int32: nodes }  priority { int32: job_factor tier }  timeouts { opt16: resume suspend }
	partition { []string: state }
}
sinfo_data { partition_info: partition }
reservation_info {
	string: accounts burst_buffer features groups licenses name node_list partition tres users  []string: flags
	int32: core_count max_start_delay node_count  opt32: watts  opt64: start_time end_time
	[]reservation_core_spec: core_specializations  purge_completed { opt32: time }
}
reservation_core_spec { string: node core }
reservation_desc_msg {
	string: burst_buffer comment features name partition  []string: accounts flags groups licenses node_list users
	opt32: core_count duration max_start_delay node_count  opt64: start_time end_time  []tres: tres
	purge_completed { opt32: time }
}
`

const statistics = `
stats_msg {
	int32: agent_count agent_queue_size agent_thread_count bf_backfilled_het_jobs bf_backfilled_jobs bf_cycle_counter
		bf_cycle_last bf_cycle_max bf_depth_sum bf_depth_try_sum bf_last_backfilled_jobs bf_last_depth bf_last_depth_try
		bf_queue_len bf_queue_len_sum bf_table_size bf_table_size_sum dbd_agent_queue_size gettimeofday_latency
		jobs_canceled jobs_completed jobs_failed jobs_pending jobs_running jobs_started jobs_submitted parts_packed
		schedule_cycle_depth schedule_cycle_last schedule_cycle_max schedule_cycle_sum schedule_cycle_total
		schedule_queue_length server_thread_count
	int64: bf_cycle_mean bf_cycle_sum bf_depth_mean bf_depth_mean_try bf_queue_len_mean bf_table_size_mean
		schedule_cycle_mean schedule_cycle_mean_depth schedule_cycle_per_minute
	opt64: bf_when_last_cycle job_states_ts req_time req_time_start
	bool: bf_active  schedule_exit_fields: schedule_exit  bf_exit_fields: bf_exit
	[]stats_msg_rpc_type: rpcs_by_message_type  []stats_msg_rpc_user: rpcs_by_user
	[]stats_msg_rpc_queue: pending_rpcs  []stats_msg_rpc_dump: pending_rpcs_by_hostlist
}
schedule_exit_fields { int32: end_job_queue default_queue_depth max_job_start max_rpc_cnt max_sched_time licenses }
bf_exit_fields { int32: end_job_queue bf_max_job_start bf_max_job_test bf_max_time bf_node_space_size state_changed }
stats_msg_rpc_type {
	int32: type_id! count! queued! cycle_last! cycle_max!  string: message_type!  int64: dropped! total_time!
	opt64: average_time!
}
stats_msg_rpc_user { int32: user_id! count!  string: user!  int64: total_time!  opt64: average_time! }
stats_msg_rpc_queue { int32: type_id! count!  string: message_type! }
stats_msg_rpc_dump { int32: type_id!  string: message_type!  []string: count! }
stats_rec { int64: time_start  rollup_stats: rollups  []stats_rpc: RPCs  []stats_user: users }
stats_rpc { string: rpc  int32: count  time { int64: average total } }
stats_user { string: user  int32: count  time { int64: average total } }
rollup_stats {
	hourly { int32: count  int64: last_run  duration { int64: last max time } }
	daily { int32: count  int64: last_run  duration { int64: last max time } }
	monthly { int32: count  int64: last_run  duration { int64: last max time } }
}
`

const settings = `
slurm_conf {
	string: AccountingStorageType AuthType BurstBufferType ClusterName JobAcctGatherType MpiDefault PreemptType
		PriorityDecayHalfLife PriorityMaxAge PriorityType ProctrackType ResumeFailProgram ResumeProgram SchedulerType
		SelectType SuspendProgram SwitchType TmpFS TopologyPlugin
	[]string: AccountingStorageEnforce AccountingStorageTRES AccountingStoreFlags AcctGatherEnergyType AuthAltTypes
		BcastExclude FederationParameters GresTypes JobAcctGatherFrequency LaunchParameters Licenses PreemptMode
		PriorityFlags PrivateData PropagateResourceLimits SchedulerParameters SelectTypeParameters SuspendExcNodes
		SuspendExcParts SuspendExcStates
	int32: AcctGatherNodeFreq CompleteWait FirstJobId InactiveLimit KillWait MaxArraySize MaxBatchRequeue MaxJobCount
		MaxNodeCount MaxTasksPerNode MinJobAge OverTimeLimit PriorityWeightAge PriorityWeightFairshare
		PriorityWeightJobSize PriorityWeightPartition PriorityWeightQOS ResumeRate ResumeTimeout SchedulerTimeSlice
		SlurmdTimeout SuspendRate SuspendTimeout WaitTime
	bool: JobFileAppend JobRequeue KillOnBadExit PriorityFavorSmall
	opt32: PreemptExemptTime SuspendTime  opt64: DefMemPerCPU MaxMemPerCPU
}
slurm_conf_meta { int64: LastUpdate BOOT_TIME  string: SLURM_VERSION }
slurmdbd_conf { string: DbdHost DefaultQOS MaxQueryTimeRange  int32: DbdPort  bool: TrackWCKey }
`

// requests are the bodies that are not a response. A route lists the members of job_desc_msg and update_node_msg, so
// these have only the members for which Slurm's type is not the usual one of their parser.
const requests = `
job_desc_msg {
	string: clusters  int32: temporary_disk_per_node  int64: deadline
	opt16: kill_warning_delay segment_size  opt32: required_switches
}
update_node_msg { opt32: resume_after weight }
openapi_partitions_mod_req { []partition_info: partitions! }
openapi_accounts_add_cond_resp { accounts_add_cond: association_condition!  account_short: account }
openapi_users_add_cond_resp { users_add_cond: association_condition!  user_short: user! }
accounts_add_cond { []string: accounts! clusters  assoc_rec_set: association }
users_add_cond { []string: users! accounts clusters partitions wckeys  assoc_rec_set: association }
account_short { string: description organization }
user_short { []string: adminlevel  string: defaultaccount defaultwckey }
assoc_rec_set {
	string: comment defaultqos parent  []string: qoslevel  int32: fairshare
	opt32: grpjobs grpjobsaccrue grpsubmitjobs grpwall maxjobs maxjobsaccrue maxsubmitjobs maxwalldurationperjob
		minpriothresh priority
	[]tres: grptres grptresmins grptresrunmins maxtresminsperjob maxtresrunmins maxtresperjob maxtrespernode
}
`
