package input

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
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

	data plugindata.Reader
}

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
	if o.Has(abi.InputJobs) {
		p.Jobs.JobDetails = newDetails(len(w.Jobs))
		for _, c := range w.Jobs {
			addDetails(&p.Jobs.JobDetails, d, c.Job.Spec, c.Spec.Partition) // c.Spec may be that of a similar job
		}
	}
	if o.Has(abi.InputRunning) {
		addRunningDetails(&p.Running, d, q.Source)
	}
	if o.Has(abi.InputLabels) {
		addLabels(&p.Nodes, d, q)
	}
	if o.Has(abi.InputPeers) {
		addPeers(p, w)
	}
	if o.Has(abi.InputAges) {
		for _, c := range w.Jobs {
			p.Jobs.AgesSince = append(p.Jobs.AgesSince, agesSince(q.Priorities, c.Job))
		}
	}
	if o.Has(abi.InputLoad) {
		addLoad(&p.Nodes, q.Nodes.List, o.Loads)
	}
	if view, real := q.Source.(*state.View); real { // a synthetic cluster has no history
		if o.Has(abi.InputFinished) {
			o.Finished.add(&p.Finished, d, view)
		}
		if o.Has(abi.InputUsage) {
			addUsage(&p.Usage, d, view, q.Now)
			addQuotas(&p.Quotas, d, view)
		}
	}
}

func newDetails(rows int) (c abi.JobDetails) {
	for _, column := range []*[]uint32{&c.Account, &c.QOS, &c.Partition, &c.Name, &c.Comment, &c.Hints, &c.Licenses} {
		*column = make([]uint32, 0, rows)
	}
	return c
}

func addDetails(c *abi.JobDetails, d *dictionary, spec *core.JobSpec, partition string) {
	c.Account, c.QOS = append(c.Account, d.add(spec.Account)), append(c.QOS, d.add(spec.QOS))
	c.Partition, c.Name = append(c.Partition, d.add(partition)), append(c.Name, d.add(spec.Name))
	c.Comment = append(c.Comment, d.add(spec.Comment))
	var hints, licenses []string
	if spec.Terms != nil {
		for _, hint := range spec.Terms.Hints {
			key, value, _ := strings.Cut(hint, "=")
			hints = append(hints, key, value)
		}
		for _, license := range spec.Terms.Licenses.Items() {
			licenses = append(licenses, license.Name, strconv.FormatUint(uint64(license.Count), 10))
		}
	}
	c.Hints, c.Licenses = append(c.Hints, d.addPairs(hints)), append(c.Licenses, d.addPairs(licenses))
}

func addRunningDetails(c *abi.RunningColumns, d *dictionary, source eligible.Source) {
	c.JobDetails, c.User, c.Start = newDetails(c.Len()), make([]uint32, c.Len()), make([]int64, c.Len())
	row := 0
	for job := range source.Allocated() {
		for ; row < c.Len() && c.Job[row] == uint64(job.ID); row++ {
			addDetails(&c.JobDetails, d, job.Spec, job.Spec.Partition)
			c.User[row], c.Start[row] = d.add(job.Spec.User), job.StartedAt.UnixMilli()
		}
	}
}

func addLabels(c *abi.NodeColumns, d *dictionary, q *eligible.Queue) {
	c.Labels, c.Features = make([]uint32, c.Len()), make([]uint32, c.Len())
	var keys, labels, features []string
	for row, node := range q.Nodes.List {
		keys, labels, features = slices.AppendSeq(keys[:0], maps.Keys(node.Labels)), labels[:0], features[:0]
		slices.Sort(keys)
		for _, key := range keys {
			labels = append(labels, key, node.Labels[key])
		}
		for _, feature := range q.Limits.Rules.Features(node) {
			features = append(features, feature, "")
		}
		c.Labels[row], c.Features[row] = d.addPairs(labels), d.addPairs(features)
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

func agesSince(priorities *cluster.Priorities, job *core.Job) int64 {
	since, ages := priorities.AgesSince(job)
	if !ages {
		return abi.Never
	}
	return since.UnixMilli()
}
