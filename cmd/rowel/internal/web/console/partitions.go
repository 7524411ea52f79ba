package console

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// partition is a partition with its nodes and its queue.
type partition struct {
	*core.Partition
	Members          *group
	Running, Pending int // jobs, counting the elements of arrays

	reasons map[core.Reason]int // of the pending jobs
}

// Status returns its state.
func (p *partition) Status() string { return cmp.Or(p.State, core.PartitionUp) }

// Tone returns the colour class of Status.
func (p *partition) Tone() string {
	return cmp.Or(map[string]string{core.PartitionUp: "good", core.PartitionDrain: "warn"}[p.Status()], "bad")
}

// Effect explains a state other than up.
func (p *partition) Effect() string {
	return map[string]string{
		core.PartitionDown:     "It accepts jobs, but starts none.",
		core.PartitionDrain:    "It accepts no jobs, but starts queued ones.",
		core.PartitionInactive: "It neither accepts nor starts jobs.",
	}[p.State]
}

// Access says whose jobs it accepts.
func (p *partition) Access() string {
	return describeAccess(strings.Join(accessLists(p.Allow), " and "), p.Deny)
}

// Longest returns the highest time limit of a job.
func (p *partition) Longest() string { return timeLimit(p.MaxTime) }

// Usual returns the default time limit.
func (p *partition) Usual() string { return timeLimit(cmp.Or(p.TimeLimit, p.MaxTime)) }

func timeLimit(limit core.Duration) string {
	if limit == 0 {
		return "unlimited"
	}
	return duration(time.Duration(limit))
}

func partitionNamed(spec *core.ClusterSpec, name string) (int, error) {
	if at := slices.IndexFunc(spec.Partitions, func(p core.Partition) bool { return p.Name == name }); at >= 0 {
		return at, nil
	}
	return 0, core.Errorf(core.NotFound, "there is no partition %.80q", name)
}

// Partition returns a partition without its nodes and queue, or nil if it is unknown.
func (r *request) Partition(name string) *partition {
	if spec, err := r.spec(); err == nil {
		if at, err := partitionNamed(spec, name); err == nil {
			return &partition{Partition: &spec.Partitions[at]}
		}
	}
	return nil
}

// partitions returns those of a specification, in its order. A job that may start in several counts in each.
func (r *request) partitions(spec *core.ClusterSpec) ([]*partition, error) {
	nodes, err := r.nodes()
	if err != nil {
		return nil, err
	}
	queue, err := r.queue(inState(""))
	if err != nil {
		return nil, err
	}
	all, named := make([]*partition, len(spec.Partitions)), map[string]*partition{}
	for i := range all {
		name := spec.Partitions[i].Name
		all[i] = &partition{Partition: &spec.Partitions[i], Members: nodes.partition(name), reasons: map[core.Reason]int{}}
		named[name] = all[i]
	}
	for _, job := range queue.jobs {
		if p := named[job.Spec.Partition]; p != nil && job.State.Allocated() {
			p.Running++
			continue
		}
		for _, name := range job.Spec.Partitions() {
			if p, count := named[name], int(max(job.ArrayPending.Len(), 1)); p != nil {
				p.Pending += count
				p.reasons[job.Reason] += count
			}
		}
	}
	return all, nil
}

type partitionsPage struct {
	Pager
	Partitions []*partition
}

func partitionList(r *request) (any, error) {
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	all, err := r.partitions(spec)
	if err != nil {
		return nil, err
	}
	page := &partitionsPage{}
	page.Partitions, page.Pager, err = sortedPage(r, all, sortKeys[*partition]{
		"name":    by(func(p *partition) string { return p.Name }),
		"state":   by((*partition).Status),
		"nodes":   by(func(p *partition) int { return p.Members.Count }),
		"cpus":    by(func(p *partition) float64 { return p.Members.CPUs.share() }),
		"gpus":    by(func(p *partition) float64 { return p.Members.GPUs.share() }),
		"memory":  by(func(p *partition) float64 { return p.Members.Memory.share() }),
		"running": by(func(p *partition) int { return p.Running }),
		"pending": by(func(p *partition) int { return p.Pending }),
		"limit":   by(func(p *partition) core.Duration { return cmp.Or(p.MaxTime, math.MaxInt64) }),
	})
	return page, err
}

type partitionPage struct {
	*partition
	Rules        core.JobRules
	States       map[string]int // of its nodes
	Reasons      []reasonCount  // the most frequent first
	Reservations reservations
}

type reasonCount struct {
	Reason core.Reason
	Jobs   int
}

func partitionDetail(r *request) (any, error) {
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	at, err := partitionNamed(spec, r.http.PathValue("name"))
	if err != nil {
		return nil, err
	}
	all, err := r.partitions(spec)
	if err != nil {
		return nil, err
	}
	reserved, err := r.reservations()
	if err != nil {
		return nil, err
	}
	p := all[at]
	page := &partitionPage{partition: p, Rules: spec.JobRulesOf(p.Partition), States: map[string]int{}}
	for _, n := range p.Members.nodes {
		page.States[n.Status]++
	}
	for _, reason := range slices.Sorted(maps.Keys(p.reasons)) {
		page.Reasons = append(page.Reasons, reasonCount{reason, p.reasons[reason]})
	}
	slices.SortStableFunc(page.Reasons, func(a, b reasonCount) int { return b.Jobs - a.Jobs })
	page.Reservations = reserved.Current().where(func(v *reservation) bool {
		return slices.ContainsFunc(p.Members.nodes, func(n *node) bool { return v.has(n.Name) })
	})
	return page, nil
}
