package console

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Bounds of the timeline, which make its size independent of the cluster's.
const (
	timelineColumns = 120
	maxNodeRows     = 24 // and one more for each prefix of node names, if there are as few
	maxLanes        = 12 // of reservations
)

// horizon is how far the timeline looks ahead.
type horizon struct {
	Name   string
	length time.Duration
	ticks  int
}

var horizons = []horizon{
	{"1h", time.Hour, 6},
	{"6h", 6 * time.Hour, 6},
	{"24h", notation.Day, 6},
	{"3d", 3 * notation.Day, 6},
	{"7d", 7 * notation.Day, 7},
	{"30d", 30 * notation.Day, 6},
}

type timelinePage struct {
	Pager
	measure
	Horizon    horizon
	Horizons   []horizon
	Partitions []core.Partition

	Count     int // of the nodes shown
	Capacity  float64
	Total     []area
	Rows      []nodeRow
	Lanes     []lane
	MoreLanes int
	Ticks     []tick
	Jobs      []span

	now time.Time
}

// nodeRow is consecutive nodes.
type nodeRow struct {
	First, Last string
	Count       int
	Areas       []area
}

// lane is the occurrences of a reservation.
type lane struct {
	*reservation
	Path string
}

// tick is the forecast for one time.
type tick struct {
	At                                                     time.Time
	Running, Private, Planned, Reserved, Unavailable, Free float64
}

func timeline(r *request) (any, error) {
	period := cmp.Or(r.Param("period"), "24h")
	at := slices.IndexFunc(horizons, func(h horizon) bool { return h.Name == period })
	m, known := measures[r.Param("resource")]
	switch state := r.Param("state"); {
	case at < 0:
		return nil, core.Errorf(core.Invalid, "invalid period %.40q: use 1h, 6h, 24h, 3d, 7d or 30d", period)
	case !known:
		return nil, core.Errorf(core.Invalid, "invalid resource %.40q: use gpus or memory", r.Param("resource"))
	case state != "" && state != "running" && state != "planned":
		return nil, core.Errorf(core.Invalid, "invalid state %.40q: use running or planned", state)
	}
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	f := &forecast{measure: m, hidesJobs: r.Caller.OthersJobs == core.OthersHidden}
	if f.nodes, err = r.timelineNodes(spec); err != nil {
		return nil, err
	}
	if f.spans, err = r.spans(); err != nil {
		return nil, err
	}
	if f.reservations, err = r.reservations(); err != nil {
		return nil, err
	}
	page := &timelinePage{
		measure: m, Horizon: horizons[at], Horizons: horizons, Partitions: spec.Partitions, Count: len(f.nodes), now: r.Now,
	}
	page.drawNodes(f)
	page.drawLanes(f)
	page.tabulate(f)
	page.Jobs, page.Pager, err = sortedPage(r, r.listedSpans(f), sortKeys[span]{
		"job":   by(func(s span) core.JobID { return s.ID }),
		"name":  by(func(s span) string { return s.Spec.Name }),
		"user":  by(func(s span) string { return s.Spec.User }),
		"nodes": by(func(s span) int { return len(s.Nodes) }),
		"event": by(func(s span) int64 { return s.next().Unix() }),
		"end":   by(func(s span) int64 { return s.end().Unix() }),
	})
	return page, err
}

// timelineNodes applies the parameters "partition" and "nodes", which has the first and the last name of a range.
func (r *request) timelineNodes(spec *core.ClusterSpec) ([]*node, error) {
	all, err := r.nodes()
	if err != nil {
		return nil, err
	}
	nodes := all.nodes
	if name := r.Param("partition"); name != "" {
		if _, err := partitionNamed(spec, name); err != nil {
			return nil, err
		}
		nodes = all.partition(name).nodes
	}
	if ends := strings.Fields(r.Param("nodes")); len(ends) > 0 {
		byName := func(n *node, name string) int { return core.CompareHosts(n.Name, name) }
		first, _ := slices.BinarySearchFunc(nodes, ends[0], byName)
		last, found := slices.BinarySearchFunc(nodes, ends[len(ends)-1], byName)
		if found {
			last++
		}
		nodes = nodes[first:max(first, last)]
	}
	return nodes, nil
}

// spans returns the running jobs and, if there is a leader, the planned starts.
func (r *request) spans() ([]span, error) {
	running, err := read(r, r.replicated(r.private("allocated")), func(c *client.Client) ([]*core.Job, error) {
		states := []core.JobState{core.JobRunning, core.JobSuspended, core.JobCompleting}
		return c.JobSummaries(r.ctx, client.JobFilter{States: states, Stale: true})
	})
	if err != nil {
		return nil, err
	}
	planned := fromLeader(r, "Planned starts", r.private("planned"), plannedStarts)
	all, started := make([]span, 0, len(running)+len(planned)), make(map[core.JobID]bool, len(running))
	for _, job := range running {
		end, limited := job.ExpectedEnd()
		if since := job.Paused().Since; limited && !since.IsZero() { // as if it resumed now
			end = end.Add(r.Now.Sub(since))
		}
		all = append(all, span{Job: job, Start: job.StartedAt, End: end, Nodes: job.NodeNames()})
		started[job.ID] = true
	}
	for _, s := range planned {
		if s.Start.Before(r.Now) {
			s.Start = r.Now
		}
		if s.Spec.TimeLimit != core.Unlimited {
			s.End = s.Start.Add(s.Spec.TimeLimit)
		}
		if !started[s.ID] { // the two reads differ in age
			all = append(all, s)
		}
	}
	return all, nil
}

// plannedStarts returns what squeue --start shows, without ends.
func plannedStarts(ctx context.Context, c *client.Client) (spans []span, err error) {
	starts, err := c.Expected(ctx)
	starts = slices.DeleteFunc(starts, func(s core.ExpectedStart) bool { return s.At.IsZero() })
	if err != nil || len(starts) == 0 {
		return nil, err
	}
	jobs, filter := map[core.JobID]*core.Job{}, client.JobFilter{States: []core.JobState{core.JobPending}}
	for _, start := range starts {
		if _, listed := jobs[start.Job]; !listed {
			jobs[start.Job], filter.IDs = nil, append(filter.IDs, start.Job)
		}
	}
	pending, err := c.Jobs(ctx, filter)
	for _, job := range pending {
		jobs[job.ID] = job
	}
	for _, start := range starts {
		if job := jobs[start.Job]; job != nil {
			spans = append(spans, span{Job: job, Planned: true, Start: start.At, Nodes: start.Nodes})
		}
	}
	return spans, err
}

// listedSpans returns those on the forecast's nodes that are not redacted, the next to start or to end first.
func (r *request) listedSpans(f *forecast) []span {
	shown, state := make(map[string]bool, len(f.nodes)), r.Param("state")
	for _, n := range f.nodes {
		shown[n.Name] = true
	}
	listed := slices.DeleteFunc(slices.Clone(f.spans), func(s span) bool {
		here := slices.ContainsFunc(s.Nodes, func(name string) bool { return shown[name] })
		return !here || s.Spec.User == "" || state != "" && s.Planned != (state == "planned")
	})
	slices.SortFunc(listed, func(a, b span) int { return cmp.Or(a.next().Compare(b.next()), cmp.Compare(a.ID, b.ID)) })
	return listed
}

// next returns when a planned job starts, or when a running one ends.
func (s span) next() time.Time {
	if s.Planned {
		return s.Start
	}
	return s.end()
}

// end is End, or a time after all others.
func (s span) end() time.Time {
	if s.End.IsZero() {
		return time.Unix(1<<40, 0)
	}
	return s.End
}
