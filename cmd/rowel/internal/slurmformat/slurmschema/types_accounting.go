package slurmschema

const history = `
job {
	string: account block cluster constraints container extra failed_node group kill_request_user licenses name nodes
		partition qos qosreq script stderr stderr_expanded stdin stdin_expanded stdout stdout_expanded submit_line
		used_gres user working_directory
	int32: allocation_nodes job_id restart_cnt  bool: hold  opt32: priority  []string: flags
	process_exit_code_verbose: derived_exit_code exit_code
	assoc_short: association  wckey_tag_struct: wckey  []step: steps
	array { int32: job_id  opt32: task_id  string: task  limits { max { running { int32: tasks } } } }
	comment { string: administrator job system }  het { int32: job_id  opt32: job_offset }  mcs { string: label }
	required { int32: CPUs  opt64: memory_per_cpu memory_per_node }  reservation { int32: id  string: name }
	state { []string: current  string: reason }  tres { []tres: allocated requested }
	time {
		int32: elapsed suspended  int64: eligible end start submission  opt64: planned  opt32: limit
		system { int64: seconds microseconds }  total { int64: seconds microseconds }  user { int64: seconds microseconds }
	}
}
wckey_tag_struct { string: wckey!  []string: flags! }
step {
	string: pid kill_request_user  []string: state  process_exit_code_verbose: exit_code
	step { string: id name }  task { string: distribution }  tasks { int32: count }
	nodes { int32: count  string: range  []string: list }
	CPU { requested_frequency { opt32: min max }  string: governor }
	statistics { CPU { int64: actual_frequency }  energy { opt64: consumed } }
	tres { requested { []tres: max min average total }  consumed { []tres: max min average total }  []tres: allocated }
	time {
		int32: elapsed suspended  opt64: start end
		system { int64: seconds  int32: microseconds }  total { int64: seconds  int32: microseconds }
		user { int64: seconds  int32: microseconds }
	}
}
`

const accounting = `
slurmdbd_ping { string: hostname!  bool: responding! primary!  int64: latency! }
account { string: description! name! organization!  []string: flags  []assoc_short: associations  []coord: coordinators }
coord { string: name!  bool: direct }
user {
	string: name! old_name  []string: administrator_level flags  default { string: account wckey }
	[]assoc_short: associations  []coord: coordinators  []wckey: wckeys
}
wckey { string: cluster! name! user!  int32: id  []string: flags  []accounting: accounting }
accounting { int32: id id_alt  int64: start  tres: TRES  allocated { int64: seconds } }
instance { string: cluster extra instance_id instance_type node_name  time { int64: time_end time_start } }
cluster_rec {
	string: name nodes select_plugin  []string: flags  int32: rpc_version  []tres: tres
	controller { string: host  int32: port }  associations { assoc_short: root }
}
assoc_short { string: account cluster partition user!  int32: id }
assoc {
	string: account cluster comment lineage parent_account partition user!  []string: flags qos  int32: id shares_raw
	bool: is_default  opt32: priority  []accounting: accounting
	default { string: qos }  min { opt32: priority_threshold }
	max {
		jobs { opt32: active accruing total  per { opt32: count accruing submitted wall_clock } }
		per { account { opt32: wall_clock } }
		tres {
			[]tres: total  group { []tres: minutes active }  per { []tres: job node }
			minutes { []tres: total  per { []tres: job } }
		}
	}
}
qos {
	string: description name  []string: flags  int32: id  opt32: priority  optfloat: usage_factor usage_threshold
	preempt { []string: list mode  opt32: exempt_time }
	limits {
		int32: grace_time  optfloat: factor  min { opt32: priority_threshold  tres { per { []tres: job } } }
		max {
			accruing { per { opt32: account user } }  active_jobs { opt32: accruing count }
			jobs { opt32: count  active_jobs { per { opt32: account user } }  per { opt32: account user } }
			tres {
				[]tres: total  per { []tres: account job node user }
				minutes { []tres: total  per { []tres: qos job account user } }
			}
			wall_clock { per { opt32: qos job } }
		}
	}
}
shares_resp_msg { []assoc_shares_obj_wrap: shares  int64: total_shares }
assoc_shares_obj_wrap {
	string: cluster name parent partition  []string: type  int32: id  int64: usage  opt32: shares
	optfloat: effective_usage shares_normalized usage_normalized  fairshare { optfloat: factor level }
	tres { []shares_uint64_tres: run_seconds group_minutes  []shares_float128_tres: usage }
}
shares_uint64_tres { string: name  opt64: value }
shares_float128_tres { string: name  double: value }
`
