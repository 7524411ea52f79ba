package slurmrest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
)

// field is a member of a submitted job. No field may lead to an option that reads this machine's files or accounts.
type field struct {
	parameter
	help string
	// options returns sbatch's options as NAME or NAME=VALUE. It is nil for a field that is read with another one.
	options func(job values) ([]string, error)
}

// slurmJobMembers are those of a job's description in any version of Slurm's API. A job would run wrongly without one that
// Rowel lacks, so that is refused. Any other is ignored with a warning.
const slurmJobMembers = `account account_gather_frequency admin_comment allocation_node_list allocation_node_port argv array
	batch_features begin_time burst_buffer cluster_constraint clusters comment constraints container container_id
	container_type contiguous core_specification cores_per_socket cpu_binding cpu_binding_flags cpu_frequency
	cpus_per_task cpus_per_tres crontab current_working_directory deadline delay_boot dependency distribution
	distribution_plane_size end_time environment excluded_nodes exclusive extra flags group_id hetjob_group hold
	immediate job_id kill_on_node_fail kill_warning_delay kill_warning_flags kill_warning_signal licenses mail_type
	mail_user maximum_cpus maximum_nodes mcs_label memory_binding memory_binding_type memory_per_cpu memory_per_node
	memory_per_tres memory_update_delay memory_update_margin minimum_boards_per_node minimum_cpus
	minimum_cpus_per_node minimum_nodes minimum_sockets_per_board name network nice nodes ntasks_per_tres
	oom_kill_step open_mode overcommit oversubscribe partition power_flags prefer priority profile qos reboot
	requeue required_nodes required_switches reservation reserve_ports resv_mpi_ports rlimits runtime script
	segment_size selinux_context shared site_factor sockets_per_node spank_environment standard_error standard_input
	standard_output step_id tasks tasks_per_board tasks_per_core tasks_per_node tasks_per_socket
	temporary_disk_per_node thread_specification threads_per_core time_limit time_minimum tres_bind tres_freq
	tres_per_job tres_per_node tres_per_socket tres_per_task user_id wait_all_nodes wait_for_switch wckey x11
	x11_magic_cookie x11_target_host x11_target_port`

// versionFields returns the fields that only some versions have.
func versionFields(v version) []field {
	switch {
	case v == 41:
		return []field{
			choice("exclusive", "true:exclusive=true false:oversubscribe user:exclusive=user"),
			toggle("oversubscribe", "oversubscribe", ""),
		}
	case v >= 45:
		return plain(number, "cores_per_socket:cores-per-socket")
	}
	return nil
}

func submitFields(v version) []field {
	return slices.Concat(
		versionFields(v),
		plain(text, `account array comment constraints:constraint dependency distribution licenses mail_user:mail-user
			name:job-name partition prefer qos reservation standard_error:error standard_input:input
			standard_output:output tres_bind:tres-bind wckey`),
		plain(number, `cpus_per_task:cpus-per-task minimum_cpus_per_node:mincpus nice ntasks_per_tres:ntasks-per-gpu
			segment_size:segment sockets_per_node:sockets-per-node tasks:ntasks tasks_per_core:ntasks-per-core
			tasks_per_node:ntasks-per-node tasks_per_socket:ntasks-per-socket threads_per_core:threads-per-core`),
		plain(memory, "memory_per_cpu:mem-per-cpu memory_per_node:mem temporary_disk_per_node:tmp"),
		plain(span, "nodes"),
		plain(bound, "time_limit:time time_minimum:time-min"),
		plain(point, "begin_time:begin deadline"),
		plain(hosts, "excluded_nodes:exclude required_nodes:nodelist"),
		[]field{
			toggle("contiguous", "contiguous", ""), toggle("hold", "hold", ""), toggle("overcommit", "overcommit", ""),
			toggle("requeue", "requeue", "no-requeue"), toggle("kill_on_node_fail", "", "no-kill=on"),
			toggle("wait_all_nodes", "wait-all-nodes=1", ""),
			choice("open_mode", "APPEND:open-mode=append TRUNCATE:open-mode=truncate"),
			choice("shared", "none:exclusive=true user:exclusive=user oversubscribe:oversubscribe"),
			choice("flags", `KILL_INVALID_DEPENDENCY:kill-on-invalid-dep=yes NO_KILL_INVALID_DEPENDENCY:kill-on-invalid-dep=no
				GRES_BINDING_ENFORCED:gres-flags=enforce-binding GRES_BINDING_DISABLED:gres-flags=disable-binding
				SPREAD_JOB:spread-job PREFER_MINIMUM_NODE_COUNT:use-min-nodes STEPMGR_ENABLED:stepmgr`),
			gpus("tres_per_job", "gpus"), gpus("tres_per_socket", "gpus-per-socket"),
			gpus("cpus_per_tres", "cpus-per-gpu"), gpus("memory_per_tres", "mem-per-gpu"),
			computed("tres_per_node", text, "gres", func(job values) string { return plainGres(job.text("tres_per_node")) }),
			computed("tres_per_task", text, "tres-per-task", func(job values) string {
				return strings.ReplaceAll(job.text("tres_per_task"), "gres:", "gres/")
			}),
			computed("minimum_nodes", number, "nodes", nodeRange), computed("maximum_nodes", number, "nodes", nodeRange),
			computed("mail_type", flags(mailTypes), "mail-type", mailEvents),
			computed("kill_warning_signal", signal, "signal", warningSignal),
			dependent("kill_warning_delay", number, "kill_warning_signal"),
			dependent("kill_warning_flags", flags("BATCH_JOB"), "kill_warning_signal"),
			computed("required_switches", number, "switches", switches),
			dependent("wait_for_switch", number, "required_switches"),
			{parameter{"priority", bound}, "Like sbatch --priority; 0 holds the job", priority},
			{parameter{"environment", environment}, "Variables as NAME=value; required", loginEnvironment},
			{parameter{"current_working_directory", text}, "Absolute path on the nodes; required", nil},
			{parameter{"script", text}, "Batch script; its #SBATCH lines are not read", nil},
			{parameter{"argv", array}, "Name of the script, and then its arguments", nil},
			{parameter{"minimum_cpus", number}, "CPUs in all; without tasks, it sets their number", nil},
			{parameter{"clusters", list}, "Must include this cluster", nil},
			{parameter{"user_id", text}, "Must be the caller", nil},
			{parameter{"group_id", text}, "Must be the caller's primary group", nil},
		},
	)
}

func computed(name string, k kind, option string, value func(values) string) field {
	return field{parameter{name, k}, "Like sbatch --" + option, func(job values) ([]string, error) {
		return []string{option + "=" + value(job)}, nil
	}}
}

// plain returns fields that are passed on unchanged. Each is FIELD:OPTION, or one word for both.
func plain(k kind, pairs string) (fields []field) {
	for pair := range strings.FieldsSeq(pairs) {
		name, option, _ := strings.Cut(pair, ":")
		fields = append(fields, computed(name, k, cmp.Or(option, name), func(job values) string { return job.text(name) }))
	}
	return fields
}

func toggle(name, ifTrue, ifFalse string) field {
	help := fmt.Sprintf("If %t, like sbatch --%s", ifTrue != "", cmp.Or(ifTrue, ifFalse))
	return field{parameter{name, boolean}, help, func(job values) ([]string, error) {
		if job.isTrue(name) {
			return strings.Fields(ifTrue), nil
		}
		return strings.Fields(ifFalse), nil
	}}
}

// choice returns a list of flags, each given as FLAG:OPTION.
func choice(name, pairs string) field {
	options, names := map[string]string{}, ""
	for pair := range strings.FieldsSeq(pairs) {
		flag, option, _ := strings.Cut(pair, ":")
		options[flag], names = option, names+" "+flag
	}
	help := "Like sbatch --" + strings.Join(slices.Sorted(maps.Values(options)), ", --")
	return field{parameter{name, flags(names)}, help, func(job values) (chosen []string, _ error) {
		for _, flag := range job[name] {
			chosen = append(chosen, options[flag])
		}
		return chosen, nil
	}}
}

func dependent(name string, k kind, on string) field {
	return field{parameter{name, k}, "Requires " + on, func(job values) ([]string, error) {
		if !job.has(on) {
			return nil, errors.New("it requires " + on)
		}
		return nil, nil
	}}
}

// plainGres turns "gres/gpu=2" and "gres:gpu:2" into "gpu:2".
func plainGres(tres string) string {
	return strings.NewReplacer(",gres/", ",", ",gres:", ",", "=", ":").Replace("," + tres)[1:]
}

// gpus returns a list of trackable resources for an option that takes only GPUs.
func gpus(name, option string) field {
	return field{parameter{name, text}, "gres/gpu:VALUE, like sbatch --" + option, func(job values) ([]string, error) {
		items := strings.Split(plainGres(job.text(name)), ",")
		for i, item := range items {
			resource, amount, _ := strings.Cut(item, ":")
			if resource != "gpu" {
				return nil, fmt.Errorf("unsupported resource %.80q: use gres/gpu", resource)
			}
			items[i] = cmp.Or(amount, "1")
		}
		return []string{option + "=" + strings.Join(items, ",")}, nil
	}}
}

func nodeRange(job values) string {
	least, most, _ := strings.Cut(job.text("nodes"), "-")
	return strings.TrimSuffix(cmp.Or(job.text("minimum_nodes"), least, "1")+"-"+cmp.Or(job.text("maximum_nodes"), most), "-")
}

const mailTypes = "BEGIN END FAIL REQUEUE TIME=100% TIME=90% TIME=80% TIME=50% ARRAY_TASKS INVALID_DEPENDENCY"

func mailEvents(job values) string {
	return strings.NewReplacer("=100%", "_LIMIT", "=", "_LIMIT_", "%", "", "DEPENDENCY", "DEPEND").Replace(job.text("mail_type"))
}

func warningSignal(job values) string {
	value := job.text("kill_warning_signal") + "@" + job.text("kill_warning_delay")
	if len(job["kill_warning_flags"]) > 0 {
		return "B:" + value
	}
	return value
}

func switches(job values) string {
	if !job.has("wait_for_switch") {
		return job.text("required_switches")
	}
	return job.text("required_switches") + "@" + notation.Duration(time.Duration(job.number("wait_for_switch"))*time.Second)
}

func priority(job values) ([]string, error) {
	switch job.text("priority") {
	case "0":
		return []string{"hold"}, nil
	case infinite:
		return nil, nil
	}
	return []string{"priority=" + job.text("priority")}, nil
}

// loginEnvironment reads the variable with which clients of slurmrestd ask for --get-user-env.
func loginEnvironment(job values) ([]string, error) {
	if slices.Contains(job["environment"], "SLURM_GET_USER_ENV=1") {
		return []string{"get-user-env=0"}, nil
	}
	return nil, nil
}
