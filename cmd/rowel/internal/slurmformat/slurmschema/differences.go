package slurmschema

// differences turn the layout of each version's neighbour on the side of v0.0.42 into its own. They add members in the
// notation of base, and remove those written as -NAME.
func differences(v Version) string {
	return map[Version]string{41: changes41, 43: changes43, 44: changes44, 45: changes45}[v]
}

// besides42 corrects two faults that v0.0.42 keeps for existing programs. Slurm has no resv_ports. The unknown owner of
// a redacted job is -1, because generated clients reject 2^32-1 as an int32.
const besides42 = `job_info { -resv_ports -user_id -group_id  int32: user_id<signed_user_id group_id<signed_group_id }`

const changes41 = besides42 + `
openapi_job_submit_response {
	result? { int32: job_id error_code  string: step_id error job_submit_user_msg }
}
openapi_job_post_response { string: job_id step_id job_submit_user_msg }
openapi_kill_job_resp { -status }
controller_ping { -primary -responding }
job_info {
	-priority_by_partition -required_switches
	int32: minimum_switches<required_switches  []string: exclusive show_flags  bool: oversubscribe
}
job { -qosreq -restart_cnt }
accounting { -id_alt }
qos { limits { max { jobs { -count }  tres { minutes { -total } } } } }
assoc_shares_obj_wrap { -effective_usage  double: effective_usage  fairshare { -factor -level  double: factor level } }
`

const changes43 = besides42 + `
job_info {
	-standard_error -standard_input -standard_output
	string: standard_error standard_input standard_output stderr_expanded stdin_expanded stdout_expanded licenses_allocated
	int32: segment_size
}
node { []string: cert_flags  opt64: tls_cert_last_renewal  string: topology }
partition_info { string: topology }
job { int32: segment_size  reservation { string: requested<name } }
step { step { string: stderr stderr_expanded stdin stdin_expanded stdout stdout_expanded }  time { opt32: limit } }
`

const changes44 = `
job_info { slurm_step_id: step_id  string: submit_line }
license { string: Nodes }
stats_msg { -schedule_cycle_sum  int64: schedule_cycle_sum }
user { default { int32: qos } }
`

const changes45 = `
openapi_slurmdbd_config_resp { -instances }
controller_ping { -mode -pinged  string: status }
slurmdbd_ping { string: status! }
stats_msg { -parts_packed }
job_info { -power  string: container_type  int32: memory_update_delay memory_update_margin }
job_res { -select_type  []string: select_type!<consumable_resources }
node { -external_sensors -power -tres_weighted  opt32: suspend_time }
partition_info {
	[]string: flags preempt_mode  partition { string: exclusive oversubscribe }
	cpus { -task_binding  []string: task_binding<task_binding_flags }
}
reservation_info { -watts }
cluster_rec { -select_plugin }
job { string: exclusive oversubscribe sluid original_sluid }
step { -pid  string: submit_line }
`
