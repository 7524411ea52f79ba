// Package slurmerr has Slurm's error numbers and names, which tools match, and finds them for Rowel's errors.
package slurmerr

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Code is an error of Slurm 24.11. The zero value is none.
type Code struct {
	Number int
	Name   string
}

// The errors that callers report themselves.
var (
	Unspecified   = Code{-1, "Unspecified error"}
	NoError       = Code{0, "No error"}
	Unreachable   = Code{1800, "Unable to contact slurm controller (connect failure)"}
	RateLimited   = Code{1804, "Rate limit exceeded, please retry momentarily"}
	AccessDenied  = Code{2002, "Access/permission denied"}
	InvalidUser   = Code{2010, "Invalid user id"}
	InvalidJob    = Code{2017, "Invalid job id specified"}
	AlreadyDone   = Code{2021, "Job/step already completing or completed"}
	NoDirectory   = Code{2063, "Job cannot be submitted without the current working directory specified."}
	NotAlone      = Code{2108, "Operation not permitted on individual component of heterogeneous job"}
	NoEnvironment = Code{2127, "Environment is missing in job"}
	TimedOut      = Code{5004, "Socket timed out on send/recv operation"}
	InvalidQuery  = Code{9000, "Query empty or not RFC7320 compliant"}
	Unparsable    = Code{9001, "Failure during parsing"}
)

// The errors of a change of nodes, partitions, reservations or accounting.
var (
	InvalidPartition     = Code{2000, "Invalid partition name specified"}
	NodesBusy            = Code{2016, "Requested nodes are busy"}
	InvalidNode          = Code{2018, "Invalid node name specified"}
	InvalidNodeState     = Code{2028, "Invalid node state specified"}
	NotSupported         = Code{2036, "Requested operation not supported on this system"}
	InvalidLicenses      = Code{2048, "Invalid license specification"}
	InvalidReservation   = Code{2053, "Requested reservation is invalid"}
	InvalidTime          = Code{2054, "Invalid time specified"}
	ReservationOverlap   = Code{2058, "Requested reservation overlaps with another reservation"}
	DuplicateReservation = Code{2082, "Duplicate reservation name"}
	ReservationStarted   = Code{2104, "Reservation already started"}
	AmbiguousChange      = Code{9210, "Request matched more than one object to modify"}
	AmbiguousQuery       = Code{9211, "Request matched more than one object to query"}
)

// Refusal is an error that a client finds itself. Its text begins with Slurm's, which scripts match.
type Refusal struct {
	Code Code
	Err  error
}

func (r Refusal) Error() string { return r.Code.Name + ": " + r.Err.Error() }

// Unwrap returns Err.
func (r Refusal) Unwrap() error { return r.Err }

var (
	partitionInUse   = Code{2075, "Partition is in use"}
	reservationInUse = Code{2055, "Requested reservation is in use"}
)

// refusals has the codes for which Slurm has an error. testdata/none.txt lists the others.
var refusals = map[Code][]core.Code{
	{11, "Resource temporarily unavailable"}: {core.CodeQueueFull},
	InvalidPartition:                         {"partition_not_found", "partition_not_specified", "partition_unknown"},
	AccessDenied: {
		"job_files_denied",
		"admin_comment_denied", "agent_certificate_mismatch", "attend_denied", "call_for_controllers", "call_has_no_rule",
		"call_for_controller_root",
		"call_not_for_agents", "drain_not_of_node", "drain_of_other_node",
		"edit_denied", "feed_denied", "feed_writer_needed", "grant_missing", "job_held_by_operator",
		"job_history_private", "job_of_other_user", "job_table_denied", "join_token_needs_admin", "join_token_scope", "login_token_too_long",
		"node_not_for_admins", "output_denied", "owner_unverifiable", "permission_denied", "hint_reserved", "priority_needs_operator",
		"partition_needs_reservation", "priority_raise_denied", "renewal_forward_denied", "role_required", "step_history_private", "steps_denied",
		"submit_for_other_needs_admin", "submit_for_superuser", "submit_group_denied", "submit_uid_denied",
		"suspend_needs_operator", "time_extension_denied", "token_for_other_needs_admin", "token_from_token",
		"token_through_node", "power_order_of_node", "update_of_other_node",
	},
	{2003, "User's group not permitted to use this partition"}: {
		"partition_denies_group", "partition_denies_user", "partition_lacks_group", "partition_lacks_user",
	},
	{2006, "Node count specification invalid"}: {"partition_max_nodes", "partition_min_nodes"},
	{2014, "Requested node configuration is not available"}: {
		"infeasible_alternative", "infeasible_cpus", "infeasible_gres", "infeasible_memory", "infeasible_node_count",
		"infeasible_resources", "infeasible_shards", "partition_memory_limit",
		"infeasible_partition_cpus", "partition_cpus_per_node", "infeasible_block", "infeasible_segments",
	},
	{2178, "Requested topology configuration is not available"}:   {"infeasible_segment_count", "infeasible_segment_size"},
	{2015, "Requested partition configuration not available now"}: {"updated_but_kept_out"},
	InvalidJob: {
		"array_element_not_found", "job_has_no_steps", "job_not_array", "job_not_found", "job_private", "step_not_running",
		"steps_need_upgrade", "component_not_found",
	},
	InvalidNode:                             {"infeasible_node_name", "node_not_found"},
	AlreadyDone:                             {"job_ended_pending"},
	{2029, "Invalid feature specification"}: {"constraint_invalid", "infeasible_feature"},
	{2038, "Job dependency problem"}:        {"dependency_invalid", "dependency_job_missing"},
	{2045, "Invalid account or account/partition combination specified"}: {
		"account_not_found", "account_not_in_partition", "partition_denies_account", "partition_lacks_account", "user_has_no_account",
		"user_not_in_account",
	},
	InvalidLicenses: {"license_not_found", "licenses_in_use", "licenses_too_few"},
	{2050, "Job violates accounting/QOS policy (job submit limit, user's size and/or time limits)"}: {
		"job_size_limit", "job_size_limit_cores", "job_size_limit_exclusive", "job_size_limit_memory", "job_size_limit_share",
		"job_time_limit", "limit_reached",
		"components_over_limit", "qos_minimum", "submit_limit_reached", "job_minutes_limit", "job_minutes_need_time", "job_node_limit",
		"limit_excludes_nodes", "run_minutes_reached",
	},
	{2051, "Requested time limit is invalid (missing or exceeds some limit)"}: {"deadline_too_early", "partition_time_limit"},
	{2052, "Access denied to requested reservation"}:                          {"reservation_denied"},
	InvalidReservation: {"reservation_ended", "reservation_not_found", "reservations_of_running_job"},
	reservationInUse:   {"reservation_in_use", "reservation_access_in_use"},
	{2066, "Invalid qos specification"}: {
		"partition_denies_qos", "partition_lacks_qos", "qos_denied_to_account", "qos_denied_to_user", "qos_not_found",
		"qos_requires_reservation",
	},
	{2070, "Required partition not available (inactive or drain)"}: {"partition_closed"},
	{2072, "Invalid generic resource (gres) specification"}:        {"gpus_and_shards", "gres_count_invalid", "gres_invalid"},
	partitionInUse:                     {"partition_in_use"},
	{2084, "Job has already finished"}: {"update_job_finished"},
	NotAlone:                           {"component_not_alone"},
}

// aboutState has the refusals whose error depends on their second argument, the job's state.
var aboutState = []core.Code{
	"job_not_pending", "job_transition_invalid", "not_pending", "requeue_not_running", "requeue_of_allocation",
	"requeue_of_finished_forbidden", "requeue_of_unstarted", "requeue_without_script", "resume_not_suspended",
	"suspend_not_running", "update_job_started", "victim_state",
}

// Of returns Slurm's error for a refused submission or change of a job.
func Of(err error) Code {
	m := core.MessageOf(err).Specific()
	if arguments, _ := m.Parts(); len(arguments) > 1 && slices.Contains(aboutState, m.Code()) {
		switch state, _ := core.ParseJobState(arguments[1]); {
		case state == core.JobPending:
			return Code{2024, "Job is pending execution"}
		case state.Allocated():
			return Code{2073, "Job is no longer pending execution"}
		}
	}
	for slurms, codes := range refusals {
		if slices.Contains(codes, m.Code()) {
			return slurms
		}
	}
	return Code{}
}

// OfUpdate returns Slurm's error for a refused change of a node, partition or reservation.
func OfUpdate(err error) Code {
	switch code := Of(err); code {
	case AccessDenied:
		return InvalidUser
	case InvalidPartition, InvalidNode, partitionInUse, reservationInUse:
		return code
	}
	return Code{}
}
