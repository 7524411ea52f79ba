package scontrol

import (
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// jobAssignments has the CPUs and devices of running jobs, as their nodes report them.
type jobAssignments map[jobOnNode]*wire.NodeAssignment

type jobOnNode struct {
	job  core.JobID
	node string
}

func loadAssignments(s *session, from *client.Client, jobs []*slurmjob.Job) (jobAssignments, error) {
	var running []core.JobID
	for _, j := range jobs {
		if j.State.Allocated() {
			running = append(running, j.ID)
		}
	}
	list, err := from.Assignments(s.ctx(), running)
	all := jobAssignments{}
	for _, a := range list {
		all[jobOnNode{core.JobID(a.GetJob()), a.GetNode()}] = a
	}
	return all, err
}

// nodeLine returns the line of --details for one node of a job.
func (all jobAssignments) nodeLine(job core.JobID, p core.Placement) []any {
	a := all[jobOnNode{job, p.Node}]
	var gres []string
	for _, item := range p.Gres.Items() {
		var indices []uint32
		for _, d := range a.GetDevices() {
			if d.GetName() == item.Name && d.GetType() == item.Type {
				indices = append(indices, d.GetIndex())
			}
		}
		text := item.Name
		if item.Type != "" {
			text += ":" + item.Type
		}
		text += fmt.Sprint(":", item.Count)
		if indices != nil {
			text += "(IDX:" + foldNumbers(indices) + ")"
		}
		gres = append(gres, text)
	}
	return []any{"  Nodes", p.Node, "CPU_IDs", foldNumbers(a.GetCpus()), "Mem", p.MemoryMiB + p.MemoryShareMiB, "GRES", join(gres)}
}

// foldNumbers returns a list such as 0-3,8.
func foldNumbers(numbers []uint32) string {
	return join(core.FoldNumbers(slices.Compact(slices.Sorted(slices.Values(numbers)))))
}
