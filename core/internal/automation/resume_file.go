package automation

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// resumedJob has the fields that Slurm 24.11 writes to SLURM_RESUME_FILE for a job. Add none: ParallelCluster's
// ResumeProgram fails on a field that it does not know.
type resumedJob struct {
	ID            core.JobID `json:"job_id"`
	Partition     string     `json:"partition"`
	Nodes         string     `json:"nodes_alloc"`
	Resumed       string     `json:"nodes_resume"`
	Oversubscribe string     `json:"oversubscribe"`
	Features      *string    `json:"features"`
	Reservation   *string    `json:"reservation"`
	Extra         *string    `json:"extra"`
}

// resumeFile lists the nodes that a command powers up, and the jobs that have asked for them.
func resumeFile(view *state.View, hosts string) []byte {
	names, _ := core.ExpandHosts(hosts) // FoldHosts has made the list
	resumed, wanted := map[string]bool{}, map[core.JobID][]string{}
	for _, name := range names {
		resumed[name] = true
	}
	for node := range view.Nodes() {
		if id := node.Power.Job; id != 0 {
			wanted[id] = append(wanted[id], node.Name)
		}
	}
	jobs := []resumedJob{}
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		job := view.Job(id)
		if job == nil {
			continue
		}
		size := len(wanted[id])
		if job.ArrayMaster() { // a program may start the nodes of one entry all or not at all
			size = int(max(job.Spec.Nodes, 1))
		}
		for nodes := range slices.Chunk(wanted[id], size) {
			own := slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return !resumed[name] })
			if len(own) > 0 {
				jobs = append(jobs, describeResumed(job, nodes, own))
			}
		}
	}
	text, _ := json.Marshal(map[string]any{"all_nodes_resume": hosts, "jobs": jobs}) // these always encode
	return append(text, '\n')
}

func describeResumed(job *core.Job, nodes, resumed []string) resumedJob {
	orNull := func(text string) *string {
		if text == "" {
			return nil
		}
		return &text
	}
	terms := job.Spec.On()
	entry := resumedJob{
		ID: job.ID, Partition: job.Spec.Partition, Nodes: core.FoldHosts(nodes), Resumed: core.FoldHosts(resumed),
		Oversubscribe: "OK", Features: orNull(terms.Constraint), Reservation: orNull(terms.Reservation),
	}
	if job.Spec.Exclusive {
		entry.Oversubscribe = "NO"
	}
	return entry
}
