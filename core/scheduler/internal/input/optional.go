package input

import (
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Loads reports the load averages of nodes.
type Loads interface {
	Load(node string) (average float64, measured bool)
}

// Optional configures the inputs that a policy gets only if it declares them.
type Optional struct {
	Names    []string    // such as abi.InputLabels
	Loads    Loads       // nil: no node is measured
	Plugin   string      // the owner of the state and feeds in View
	View     *state.View // needed only with Names
	Finished FinishedJobs

	// Masked has started jobs for which the policy fails. While they run, they appear without the texts that their users
	// chose. Once they have finished, they are left out.
	Masked map[core.JobID]bool

	data    plugindata.Reader
	details detailCache
}

// detailInputs are those that detailCache writes.
var detailInputs = []string{abi.InputJobs, abi.InputRunning, abi.InputLabels, abi.InputAges}

// Has reports whether the policy declares an input.
func (o *Optional) Has(name string) bool { return slices.Contains(o.Names, name) }

// add fills the optional columns. It runs after the others, whose rows it follows.
func (o *Optional) add(p *abi.Picture, d *dictionary, w *window.Window) {
	p.Data = nil
	if *p = *p.Select(nil); len(o.Names) == 0 {
		return
	}
	q := w.Queue
	p.Pairs.End, p.Data = []uint32{0}, o.data.Read(o.View, o.Plugin, o.Names)
	if slices.ContainsFunc(detailInputs, o.Has) {
		o.details.begin(d, q, len(w.Jobs)+p.Running.Len())
	}
	if o.Has(abi.InputJobs) {
		o.details.addPending(&p.Jobs.JobDetails, w.Jobs)
	}
	if o.Has(abi.InputRunning) {
		o.details.addRunning(&p.Running, q.Source, o.Masked)
	}
	if o.Has(abi.InputLabels) {
		o.details.addLabels(&p.Nodes, q)
	}
	if o.Has(abi.InputPeers) {
		addPeers(p, w)
	}
	if o.Has(abi.InputAges) {
		o.details.addAges(&p.Jobs, w.Jobs)
	}
	if o.Has(abi.InputLoad) {
		addLoad(&p.Nodes, q.Nodes.List, o.Loads)
	}
	if view, real := q.Source.(*state.View); real { // a synthetic cluster has no history
		if o.Has(abi.InputFinished) {
			o.Finished.add(&p.Finished, d, view, o.Masked)
		}
		if o.Has(abi.InputUsage) {
			addUsage(&p.Usage, d, view, q.Now)
			addQuotas(&p.Quotas, d, view)
		}
	}
}

func addPeers(p *abi.Picture, w *window.Window) {
	limits, running, row := &w.Queue.Limits, &p.Running, 0
	p.Jobs.Peers, running.Peers = make([]uint32, len(w.Jobs)), make([]uint32, running.Len())
	suspends := map[uint32]bool{} // by group
	for job := range w.Queue.Source.Allocated() {
		for group := limits.VictimGroup(job); row < running.Len() && running.Job[row] == uint64(job.ID); row++ {
			running.Peers[row] = group
			if p.Levels.Preempt[running.Level[row]] == abi.PreemptSuspend {
				suspends[group] = true
			}
		}
	}
	for i, c := range w.Jobs {
		if group := limits.Rules.PeerGroup(c.Spec.Partition); !w.Queue.NeedsEmptyNodes(c) || !suspends[group] {
			p.Jobs.Peers[i] = group
		}
	}
}

func addLoad(c *abi.NodeColumns, nodes []*core.Node, loads Loads) {
	c.Load = slices.Repeat([]uint32{abi.Unmeasured}, len(nodes))
	if loads == nil {
		return
	}
	for row, node := range nodes {
		if load, measured := loads.Load(node.Name); measured && load >= 0 && !node.Down {
			c.Load[row] = uint32(min(math.Round(100*load), float64(abi.Unmeasured-1)))
		}
	}
}
