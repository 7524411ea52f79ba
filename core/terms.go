package core

import (
	"reflect"
	"strings"
	"time"
)

// Terms are what only some jobs ask for besides resources: where they may run, when, and
// what they wait for. They are kept apart so that the many jobs without any stay small.
type Terms struct {
	// Where.
	Constraint  string `json:"constraint,omitempty"`  // of the nodes' features: see ParseConstraint
	NodeList    string `json:"node_list,omitempty"`   // host list: all of these are among its nodes
	Exclude     string `json:"exclude,omitempty"`     // host list: none of these is
	Prefer      string `json:"prefer,omitempty"`      // as Constraint, wherever that costs no time
	Reservation string `json:"reservation,omitempty"` // only on its nodes, in its time
	TmpMiB      uint64 `json:"tmp_mib,omitempty"`     // each node has a file system for temporary files of that size
	Contiguous  bool   `json:"contiguous,omitempty"`  // the names of its nodes follow one another, as n[5-8]
	Spread      bool   `json:"spread,omitempty"`      // over as many nodes as have room when it starts
	NoKill      bool   `json:"no_kill,omitempty"`     // it goes on without nodes that fail, but for the first

	// With what besides CPUs, memory and generic resources on each node.
	Licenses     Gres   `json:"licenses,omitempty"`       // of the whole cluster
	GresPerTask  Gres   `json:"gres_per_task,omitempty"`  // on each node, for each task there
	GresPerJob   Gres   `json:"gres_per_job,omitempty"`   // spread evenly over its nodes
	CPUsPerGPU   uint32 `json:"cpus_per_gpu,omitempty"`   // at least so many for each GPU
	MemPerGPU    uint64 `json:"mem_per_gpu,omitempty"`    // MiB for each GPU, instead of other memory
	TasksPerNode uint32 `json:"tasks_per_node,omitempty"` // as it was asked for: the job is told
	CPUsPerNode  uint32 `json:"cpus_per_node,omitempty"`  // at least so many on each
	Overcommit   bool   `json:"overcommit,omitempty"`     // the tasks of a node share the CPUs of one

	// When.
	Begin   time.Time     `json:"begin,omitzero"`    // not earlier
	End     time.Time     `json:"end,omitzero"`      // Slurm's deadline: over by then, or removed
	MinTime time.Duration `json:"min_time,omitzero"` // whole seconds: a limit this short will do if it starts sooner

	// After what.
	Dependencies []Dependency `json:"dependencies,omitempty"`
	AnyOf        bool         `json:"any_of,omitempty"`        // one dependency is enough
	EndIfInvalid bool         `json:"end_if_invalid,omitzero"` // cancelled once they can never be satisfied

	// News.
	Signal   int32         `json:"signal,omitempty"`    // sent before the time limit; 0: none
	Notice   time.Duration `json:"notice,omitzero"`     // whole seconds, how long before
	ToScript bool          `json:"to_script,omitempty"` // to the batch script alone, not to its steps
	MailOn   string        `json:"mail_on,omitempty"`   // events by commas, as --mail-type has them
	MailTo   string        `json:"mail_to,omitempty"`   // empty: its owner
	Append   bool          `json:"append,omitempty"`    // output files are appended to

	Input      string `json:"input,omitempty"`      // pattern of the file that the script reads; empty: nothing
	Partitions string `json:"partitions,omitempty"` // by commas, the job's own first: any of them; empty: its own
	WCKey      string `json:"wckey,omitempty"`      // a label to account by
	Priority   uint32 `json:"priority,omitempty"`   // instead of what the cluster's rules give; only operators ask for one

	Hints Hints `json:"hints,omitempty"` // for plugins; feature level 4

	Layout CPULayout `json:"layout,omitzero"` // feature level 4

	ExclusiveUser bool `json:"exclusive_user,omitempty"` // shares its nodes only with its user's jobs; feature level 4
}

// noTerms is what On returns of a job without any. It is never changed.
var noTerms = &Terms{}

// On returns the terms on which the job may run, never nil. They are shared: do not
// change them.
func (s *JobSpec) On() *Terms {
	if s.Terms == nil {
		return noTerms
	}
	return s.Terms
}

// Preferred returns the terms with what they prefer as something that they require.
func (t *Terms) Preferred() *Terms {
	strict := *t
	strict.Prefer, strict.Constraint = "", JoinConstraints(t.Constraint, t.Prefer)
	return &strict
}

// Empty reports whether the terms ask for nothing.
func (t *Terms) Empty() bool { return reflect.ValueOf(*t).IsZero() }

// The kinds of dependency, as --dependency has them.
const (
	After      = "after"      // it has started or is cancelled
	AfterAny   = "afterany"   // it is over
	AfterOK    = "afterok"    // it completed
	AfterNotOK = "afternotok" // it ended otherwise
	AfterCorr  = "aftercorr"  // its element of the same index completed
	Singleton  = "singleton"  // no earlier job of the same name and user is left
)

// Dependency is what a job waits for.
type Dependency struct {
	Kind  string        `json:"kind"`
	On    JobRef        `json:"on"`              // not of Singleton
	Delay time.Duration `json:"delay,omitempty"` // of After: so long after the start; whole minutes
}

// maxDependencies bounds what one job waits for.
const maxDependencies = 256

// Validate returns an Invalid error that names what cannot be, or nil.
func (t *Terms) Validate() error {
	for _, list := range []struct{ option, text string }{{"node list", t.NodeList}, {"list of excluded nodes", t.Exclude}} {
		if list.text == "" {
			continue
		}
		if _, err := ExpandHosts(list.text); err != nil {
			return Errorf(Invalid, "%s: %w", list.option, err)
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
		{"workload key", t.WCKey, MaxNameBytes},
	} {
		if err := validateText(text.field, text.value, text.limit); err != nil {
			return err
		}
	}
	for _, features := range []string{t.Constraint, t.Preferred().Constraint} {
		if _, err := ParseConstraint(features); err != nil {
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
			return Errorf(Invalid, "%s %v is not between one second and ten years", d.field, d.value)
		}
	}
	if t.Signal < 0 || t.Signal > 64 {
		return Errorf(Invalid, "%d is no signal", t.Signal)
	}
	if t.CPUsPerGPU > MaxCPUsPerTask || t.CPUsPerNode > MaxCPUsPerTask || t.MemPerGPU > MaxMemoryMiB || t.TasksPerNode > MaxTasksPerJob {
		return Errorf(Invalid, "the job asks for more CPUs, memory or tasks than any node could have")
	}
	if len(t.Dependencies) > maxDependencies {
		return Errorf(Invalid, "the job depends on %d others, the limit is %d", len(t.Dependencies), maxDependencies)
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
			return Errorf(Invalid, "dependency %s names no job", d.Kind)
		}
		if d.Delay < 0 || d.Delay > MaxTimeLimit || d.Delay%time.Minute != 0 || (d.Delay > 0 && d.Kind != After) {
			return Errorf(Invalid, "dependency %s: only after takes a delay, in whole minutes", d.Kind)
		}
		return nil
	}
	return Errorf(Invalid, "dependency %q is not known: there are %s", d.Kind,
		strings.Join([]string{After, AfterAny, AfterOK, AfterNotOK, AfterCorr, Singleton}, ", "))
}
