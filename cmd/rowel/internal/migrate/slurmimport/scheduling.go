package slurmimport

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Scheduling is how a Slurm schedules otherwise than Rowel does under the converted specification. A replay explains its
// distance from Slurm's record with it.
type Scheduling struct {
	Differences []string `json:"differences"` // in words

	BackfillSeconds     uint32 `json:"backfill_interval_seconds"` // 0: it does not backfill
	BackfillJobs        uint32 `json:"backfill_jobs"`             // that a pass considers; 0: all
	BackfillJobsPerUser uint32 `json:"backfill_jobs_per_user"`    // likewise
	RequeueDelaySeconds uint32 `json:"requeue_delay_seconds"`
}

// option returns the number of an item NAME=N in a setting's list, or a default. A negative one counts as 0. Like Slurm,
// it finds the name anywhere in the text.
func (given settings) option(key, name string, byDefault uint32) uint32 {
	_, rest, found := strings.Cut(lower(given[key]), name+"=")
	if !found {
		return byDefault
	}
	value, _, _ := strings.Cut(rest, ",")
	n, _ := strconv.ParseUint(value, 10, 31)
	return uint32(n)
}

// schedulingKeys begin the names of the settings that decide when jobs start.
var schedulingKeys = strings.Fields("priority preempt fairshare select topology oversubscribe jobsubmit suspend scheduler")

func schedulingOf(given settings, spec *core.ClusterSpec, notes []Note) (s Scheduling) {
	const parameters = "schedulerparameters"
	add := func(format string, args ...any) { s.Differences = append(s.Differences, fmt.Sprintf(format, args...)) }
	if !strings.HasSuffix(lower(given["schedulertype"]), "builtin") {
		s.BackfillSeconds = given.option(parameters, "bf_interval", 30)
	}
	if s.BackfillSeconds > 0 {
		s.BackfillJobs = given.option(parameters, "bf_max_job_test", given.option(parameters, "max_job_bf", 500))
		s.BackfillJobsPerUser = given.option(parameters, "bf_max_job_user", 0)
		add("Slurm lets a job pass a waiting one only in its backfill pass, every %d s (bf_interval). Rowel does so whenever a job "+
			"arrives or ends.", s.BackfillSeconds)
		add("Slurm's backfill considers the first %d pending jobs (bf_max_job_test), and reserves nodes for each. Rowel considers all, "+
			`and by default reserves for the first of each partition; backfill = "conservative" reserves for more.`, s.BackfillJobs)
	}
	if s.BackfillJobsPerUser > 0 {
		add("Slurm's backfill considers only the first %d pending jobs of each user (bf_max_job_user). Rowel has no such limit, so it "+
			"starts small jobs earlier.", s.BackfillJobsPerUser)
	}
	s.RequeueDelaySeconds = given.option(parameters, "requeue_delay", given.option("authinfo", "cred_expire", 120))
	if requeues(spec) {
		add("Slurm keeps a preempted job pending for %d s (cred_expire). Rowel can restart it at once.", s.RequeueDelaySeconds)
	}
	if weights := spec.Priority; weights.Age+weights.FairShare > 0 {
		add("Slurm updates age and fair share every %.20s min (PriorityCalcPeriod), and Rowel in each cycle.",
			cmp.Or(lower(given["prioritycalcperiod"]), "5"))
	}
	for _, note := range notes {
		key := strings.ToLower(note.Key)
		decides := slices.ContainsFunc(schedulingKeys, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
		if decides && note.Kind != Unneeded && note.Line > 0 && key != "prioritycalcperiod" {
			add("%s=%.160s does not carry over unchanged: %s.", note.Key, note.Value, note.Reason)
		}
	}
	return s
}

func requeues(spec *core.ClusterSpec) bool {
	return slices.ContainsFunc(spec.Partitions, func(p core.Partition) bool { return p.Preempt == core.PreemptRequeue }) ||
		slices.ContainsFunc(spec.QOS, func(q core.QOS) bool { return q.Preempt == core.PreemptRequeue })
}
