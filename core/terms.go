package core

import (
	"reflect"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/internal/feature"
)

// Terms holds a job's less common options: node constraints, timing and dependencies. They are separate from
// JobSpec to keep the many jobs without them small.
type Terms struct {
	// Node constraints.
	Constraint  string `json:"constraint,omitempty"`  // on node features; see ParseConstraint
	NodeList    string `json:"node_list,omitempty"`   // host list of required nodes
	Exclude     string `json:"exclude,omitempty"`     // host list of excluded nodes
	Prefer      string `json:"prefer,omitempty"`      // like Constraint, but ignored if it would delay the start
	Reservation string `json:"reservation,omitempty"` // run only on this reservation's nodes, during its period
	TmpMiB      uint64 `json:"tmp_mib,omitempty"`     // minimum size of each node's temporary file system
	Contiguous  bool   `json:"contiguous,omitempty"`  // consecutively numbered nodes, such as n[5-8]
	Spread      bool   `json:"spread,omitempty"`      // use as many nodes as have free resources at its start
	NoKill      bool   `json:"no_kill,omitempty"`     // survive the failure of any node except the first

	// Resources in addition to the CPUs, memory and generic resources per node.
	Licenses     Gres   `json:"licenses,omitempty"`       // cluster-wide
	GresPerTask  Gres   `json:"gres_per_task,omitempty"`  // per task, on the task's node
	GresPerJob   Gres   `json:"gres_per_job,omitempty"`   // on all its nodes together
	CPUsPerGPU   uint32 `json:"cpus_per_gpu,omitempty"`   // minimum CPUs per GPU
	MemPerGPU    uint64 `json:"mem_per_gpu,omitempty"`    // MiB per GPU, instead of another memory request
	TasksPerNode uint32 `json:"tasks_per_node,omitempty"` // as requested; passed to the job's environment
	CPUsPerNode  uint32 `json:"cpus_per_node,omitempty"`  // minimum CPUs per node
	Overcommit   bool   `json:"overcommit,omitempty"`     // the tasks on a node share the CPUs of one task

	// Timing.
	Begin   time.Time     `json:"begin,omitzero"`    // earliest start
	End     time.Time     `json:"end,omitzero"`      // --deadline: the job is removed if it cannot finish by then
	MinTime time.Duration `json:"min_time,omitzero"` // whole seconds: the shortest acceptable limit, for an earlier start

	// Dependencies.
	Dependencies []Dependency `json:"dependencies,omitempty"`
	AnyOf        bool         `json:"any_of,omitempty"`        // one dependency is enough
	EndIfInvalid bool         `json:"end_if_invalid,omitzero"` // cancelled once they can never be satisfied

	// Notifications, I/O and other options.
	Signal   int32         `json:"signal,omitempty"`    // sent before the time limit; 0: none
	Notice   time.Duration `json:"notice,omitzero"`     // how long before the time limit, in whole seconds
	ToScript bool          `json:"to_script,omitempty"` // signal only the batch script, not its steps
	MailOn   string        `json:"mail_on,omitempty"`   // comma-separated events, as in --mail-type
	MailTo   string        `json:"mail_to,omitempty"`   // empty: its owner
	Append   bool          `json:"append,omitempty"`    // output files are appended to

	Input      string `json:"input,omitempty"`      // file name pattern for the script's standard input; empty: none
	Partitions string `json:"partitions,omitempty"` // comma-separated, the job's own first; empty: only its own
	WCKey      string `json:"wckey,omitempty"`      // an accounting label
	Priority   uint32 `json:"priority,omitempty"`   // overrides the computed priority; requires the operator role

	Hints Hints `json:"hints,omitempty"` // for plugins; feature level 4

	Layout CPULayout `json:"layout,omitzero"` // feature level 4

	ExclusiveUser bool `json:"exclusive_user,omitempty"` // shares its nodes only with its user's jobs; feature level 4

	ExclusiveTopology bool `json:"exclusive_topology,omitempty"` // no other job runs in its blocks; feature level 8

	TasksPerGPU uint32 `json:"tasks_per_gpu,omitempty"` // the tasks are placed with the GPUs of GresPerJob; feature level 5
	EvenShares  bool   `json:"even_shares,omitempty"`   // an admission rule refuses unequal shares; feature level 5
	AllMemory   bool   `json:"all_memory,omitempty"`    // --mem=0: the default memory does not apply; feature level 5

	AdminComment string `json:"admin_comment,omitempty"` // from an admission rule or an operator's update; feature level 5

	Oversubscribe bool `json:"oversubscribe,omitempty"` // it may share CPUs if its partition allows; feature level 5

	// How the job's memory is counted. Its partition's JobRules set these, from feature level 5.
	NodeMemory      bool `json:"node_memory,omitempty"`      // it holds all the memory of its nodes
	ExactMemory     bool `json:"exact_memory,omitempty"`     // though exclusive, it holds only the memory that it requests
	UncountedMemory bool `json:"uncounted_memory,omitempty"` // it holds none; its request only selects nodes

	// A component of a heterogeneous job has these; see JoinComponents. They require feature level 6.
	HetOffset uint32 `json:"het_offset,omitempty"` // its position, from 0
	HetSize   uint32 `json:"het_size,omitempty"`   // the number of components

	Groups string `json:"-"` // of its user, comma-separated; the controller sets it, see InGroup. Feature level 6

	Unscaled *Unscaled `json:"-"` // nil unless its partition has added CPUs for its memory; feature level 5
}

// noTerms is what On returns of a job without any. It is never changed.
var noTerms = &Terms{}

// On returns the job's terms, never nil. They are shared and must not be changed.
func (s *JobSpec) On() *Terms {
	if s.Terms == nil {
		return noTerms
	}
	return s.Terms
}

// Preferred returns the terms with Prefer turned into a required constraint.
func (t *Terms) Preferred() *Terms {
	strict := *t
	strict.Prefer, strict.Constraint = "", JoinConstraints(t.Constraint, t.Prefer)
	return &strict
}

// Empty reports whether no term is set.
func (t *Terms) Empty() bool { return reflect.ValueOf(*t).IsZero() }

// The dependency types of --dependency.
const (
	After      = "after"      // the other job has started or was cancelled
	AfterAny   = "afterany"   // it has finished, in any state
	AfterOK    = "afterok"    // it completed successfully
	AfterNotOK = "afternotok" // it finished unsuccessfully
	AfterCorr  = "aftercorr"  // its array element with the same index completed successfully
	Singleton  = "singleton"  // all earlier jobs with the same name and user have finished
)

// Dependency is one condition that a job waits for.
type Dependency struct {
	Kind  string        `json:"kind"`
	On    JobRef        `json:"on"`              // unused for Singleton
	Delay time.Duration `json:"delay,omitempty"` // for After: the delay after the other job's start, in whole minutes
}

// NamesResult reports whether the answer depends on how the other job has ended.
func (d Dependency) NamesResult() bool {
	return d.Kind == AfterOK || d.Kind == AfterNotOK || d.Kind == AfterCorr
}

// maxDependencies bounds what one job waits for.
const maxDependencies = 256

// Validate returns an Invalid error that names the invalid term, or nil.
func (t *Terms) Validate() error { return t.validateAt(feature.SlurmFeatures) }

func (t *Terms) validateAt(level uint32) error {
	for _, list := range []struct{ option, text string }{{"node list", t.NodeList}, {"list of excluded nodes", t.Exclude}} {
		if list.text == "" {
			continue
		}
		if err := CheckHosts(list.text); err != nil {
			return Refuse(Invalid, "in_option", list.option, err)
		}
	}
	for _, text := range []struct {
		field, value string
		limit        int
	}{
		{"constraint", t.Constraint, MaxCommentBytes},
		{"node list", t.NodeList, MaxPathBytes},
		{"list of excluded nodes", t.Exclude, MaxPathBytes},
		{"reservation", t.Reservation, MaxNameBytes},
		{"mail type", t.MailOn, MaxNameBytes},
		{"mail address", t.MailTo, MaxNameBytes},
		{"input", t.Input, MaxPathBytes},
		{"list of partitions", t.Partitions, MaxCommentBytes},
		{"preferred features", t.Prefer, MaxCommentBytes},
		{"admin comment", t.AdminComment, maxAdminCommentBytes},
		{"workload key", t.WCKey, MaxNameBytes},
	} {
		if err := validateText(text.field, text.value, text.limit); err != nil {
			return err
		}
	}
	for _, features := range []string{t.Constraint, t.Preferred().Constraint} {
		if _, err := parseConstraintAt(features, level); err != nil {
			return err
		}
	}
	for _, list := range []Gres{t.Licenses, t.GresPerTask, t.GresPerJob} {
		if err := list.validate(); err != nil {
			return err
		}
	}
	if err := t.Hints.Validate(); err != nil {
		return err
	}
	if err := t.Layout.validate(); err != nil {
		return err
	}
	return t.validateTimes()
}

func (t *Terms) validateTimes() error {
	for _, d := range []struct {
		field string
		value time.Duration
	}{{"shortest time limit", t.MinTime}, {"notice before the time limit", t.Notice}} {
		if d.value < 0 || d.value > MaxTimeLimit || d.value%time.Second != 0 {
			return Refuse(Invalid, "job_duration_invalid", d.field, d.value)
		}
	}
	if t.Signal < 0 || t.Signal > 64 {
		return Refuse(Invalid, "job_signal_invalid", t.Signal)
	}
	if t.CPUsPerGPU > MaxCPUsPerTask || t.CPUsPerNode > MaxCPUsPerTask || t.MemPerGPU > MaxMemoryMiB || t.TasksPerNode > MaxTasksPerJob {
		return Refuse(Invalid, "job_too_large")
	}
	if len(t.Dependencies) > maxDependencies {
		return Refuse(Invalid, "dependencies_too_many", len(t.Dependencies), maxDependencies)
	}
	for _, d := range t.Dependencies {
		if err := d.validate(); err != nil {
			return err
		}
	}
	return nil
}

func (d Dependency) validate() error {
	switch d.Kind {
	case Singleton:
		return nil
	case After, AfterAny, AfterOK, AfterNotOK, AfterCorr:
		if d.On.ID == 0 {
			return Refuse(Invalid, "dependency_job_missing", d.Kind)
		}
		if d.Delay < 0 || d.Delay > MaxTimeLimit || d.Delay%time.Minute != 0 || (d.Delay > 0 && d.Kind != After) {
			return Refuse(Invalid, "dependency_delay_invalid", d.Kind)
		}
		return nil
	}
	return Refuse(Invalid, "dependency_type_unknown", d.Kind,
		strings.Join([]string{After, AfterAny, AfterOK, AfterNotOK, AfterCorr, Singleton}, ", "))
}

// maxAdminCommentBytes leaves room for the per-node statistics that monitoring tools store there.
const maxAdminCommentBytes = 64 << 10

// DependencyText returns the dependencies in the syntax of --dependency.
func (t *Terms) DependencyText() string {
	var items []string
	for _, d := range t.Dependencies {
		items = append(items, d.String())
	}
	if t.AnyOf {
		return strings.Join(items, "?")
	}
	return strings.Join(items, ",")
}
