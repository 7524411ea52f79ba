package view

import (
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// termsOutput holds a job's accounting fields and scheduling constraints.
type termsOutput struct {
	Account string `json:"account"` // account charged
	QOS     string `json:"qos"`     // quality of service

	Partitions        []string `json:"partitions"`         // eligible partitions; while pending, the current one first
	MaxNodes          *uint32  `json:"max_nodes"`          // maximum number of nodes; null: the same as node_count
	Gres              string   `json:"gres"`               // generic resources per node
	Exclusive         bool     `json:"exclusive"`          // allocates whole nodes
	ExclusiveUser     bool     `json:"exclusive_user"`     // shares nodes only with the owner's jobs
	ExclusiveTopology bool     `json:"exclusive_topology"` // no other job runs in its blocks
	Oversubscribe     bool     `json:"oversubscribe"`      // shares CPUs if the partition allows
	Licenses          string   `json:"licenses"`           // requested licenses
	Constraint        string   `json:"constraint"`         // required node features
	NodeList          string   `json:"node_list"`          // nodes that the allocation must include
	Prefer            string   `json:"prefer"`             // features preferred if they do not delay the start
	CPUsPerNode       uint32   `json:"cpus_per_node"`      // minimum CPUs per node
	Overcommit        bool     `json:"overcommit"`         // a node's tasks share one task's CPUs
	Exclude           string   `json:"exclude"`            // nodes that the allocation must not include
	Reservation       *string  `json:"reservation"`        // reservation to run in
	TmpMiB            uint64   `json:"tmp_mib"`            // minimum size of /tmp on each node
	Contiguous        bool     `json:"contiguous"`         // requires consecutive node names
	SpreadJob         bool     `json:"spread_job"`         // uses as many nodes as possible
	NoKill            bool     `json:"no_kill"`            // survives the failure of any node but the first
	WCKey             *string  `json:"wckey"`              // workload characterization key

	PolicyHints []string `json:"policy_hints"` // hints for plugins, as KEY=VALUE

	CPULayout core.CPULayout `json:"cpu_layout,omitzero"` // requested arrangement of CPUs

	BeginAt        *time.Time `json:"begin_at"`         // earliest start time
	DeadlineAt     *time.Time `json:"deadline_at"`      // latest end time
	MinTimeSeconds *int64     `json:"min_time_seconds"` // shortest acceptable time limit
	Dependencies   []string   `json:"dependencies"`     // dependencies, in the syntax of --dependency
	AnyDependency  bool       `json:"any_dependency"`   // one satisfied dependency suffices
	WaitsFor       []string   `json:"waits_for"`        // unsatisfied dependencies

	Input    *string `json:"input"`     // file for standard input
	MailType string  `json:"mail_type"` // events that send mail
	MailUser *string `json:"mail_user"` // recipient of mail; null: the job's owner
}

func toTermsOutput(j *core.Job) termsOutput {
	s, on := j.Spec, j.Spec.On()
	out := termsOutput{
		Account: s.Account, QOS: s.QOS, Partitions: s.Partitions(), MaxNodes: OrNull(s.MaxNodes), Gres: string(s.Gres),
		Exclusive: s.Exclusive, ExclusiveUser: on.ExclusiveUser, ExclusiveTopology: on.ExclusiveTopology, Oversubscribe: on.Oversubscribe,
		Licenses: string(on.Licenses), Constraint: on.Constraint, Prefer: on.Prefer, CPUsPerNode: on.CPUsPerNode,
		Overcommit: on.Overcommit, NodeList: on.NodeList, Exclude: on.Exclude, Reservation: OrNull(on.Reservation),
		TmpMiB: on.TmpMiB, Contiguous: on.Contiguous, SpreadJob: on.Spread, NoKill: on.NoKill, WCKey: OrNull(on.WCKey),
		BeginAt: TimeOrNull(on.Begin), DeadlineAt: TimeOrNull(on.End), MinTimeSeconds: OrNull(int64(on.MinTime / time.Second)),
		Dependencies: List(on.Dependencies, core.Dependency.String), AnyDependency: on.AnyOf, WaitsFor: []string{},
		Input: OrNull(on.Input), MailType: on.MailOn, MailUser: OrNull(on.MailTo),
		PolicyHints: append([]string{}, on.Hints...), CPULayout: on.Layout,
	}
	if j.Awaits != nil {
		for _, awaited := range j.Awaits.List {
			out.WaitsFor = append(out.WaitsFor, awaited.Dependency.String())
		}
	}
	return out
}

// ConstraintLines formats the accounting fields and constraints that a job sets, as lines of scontrol show job.
func ConstraintLines(s *core.JobSpec) []string {
	on := s.On()
	at := func(t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return notation.Time(t)
	}
	shortest := ""
	if on.MinTime > 0 {
		shortest = notation.TimeLimit(on.MinTime)
	}
	exclusive := ""
	if s.Exclusive {
		exclusive = "EXCLUSIVE"
	} else if on.ExclusiveUser {
		exclusive = "USER"
	} else if on.ExclusiveTopology {
		exclusive = "TOPO"
	} else if on.Oversubscribe {
		exclusive = "YES"
	}
	tmp := ""
	if on.TmpMiB > 0 {
		tmp = notation.Memory(on.TmpMiB)
	}
	flag := func(set bool) string { return map[bool]string{true: "1"}[set] }
	count := func(n uint32, none string) string {
		if n == 0 {
			return none
		}
		return strconv.FormatUint(uint64(n), 10)
	}
	shape := ""
	if l := on.Layout; max(l.Sockets, l.CoresPerSocket, l.ThreadsPerCore) > 0 {
		shape = "0:" + count(l.Sockets, "*") + ":" + count(l.CoresPerSocket, "*") + ":" + count(l.ThreadsPerCore, "*")
	}
	var lines []string
	for _, group := range [][][2]string{
		{{"Account", s.Account}, {"QOS", s.QOS}, {"WCKey", on.WCKey}},
		{{"Partitions", on.Partitions}},
		{{"EligibleTime", at(on.Begin)}, {"Deadline", at(on.End)}, {"TimeMin", shortest}},
		{{"Dependency", on.DependencyText()}},
		{{"TresPerNode", string(s.Gres)}, {"Licenses", string(on.Licenses)}, {"OverSubscribe", exclusive}},
		{
			{"Features", on.Constraint},
			{"Prefer", on.Prefer},
			{"ReqNodeList", on.NodeList},
			{"ExcNodeList", on.Exclude},
			{"Reservation", on.Reservation},
		},
		{
			{"MinTmpDiskNode", tmp},
			{"Contiguous", flag(on.Contiguous)},
			{"SpreadJob", flag(on.Spread)},
			{"NoKill", flag(on.NoKill)},
		},
		{{"ReqB:S:C:T", shape}, {"NtasksPerSocket", count(on.Layout.TasksPerSocket, "")}},
		{{"PolicyHints", strings.Join(on.Hints, ",")}},
		{{"MailUser", on.MailTo}, {"MailType", on.MailOn}},
	} {
		var set []string
		for _, pair := range group {
			if pair[1] != "" {
				set = append(set, pair[0]+"="+pair[1])
			}
		}
		if len(set) > 0 {
			lines = append(lines, strings.Join(set, " "))
		}
	}
	return lines
}
