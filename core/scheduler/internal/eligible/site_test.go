package eligible

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/core/state"
)

var epoch = sitetest.Epoch

// site runs a Queue on a real state.
type site struct {
	*sitetest.Site
	Queue Queue
	given Scope // without its time and topology. A Source replaces the state
}

func newSite(t *testing.T, nodes int) *site {
	return &site{Site: sitetest.New(t, nodes), given: Scope{Schedules: func(core.JobID) bool { return true }}}
}

func (s *site) scope() Scope {
	scope := s.given
	scope.Now, scope.Topology = s.Now, topology.Of(s.View())
	if edited, isEdited := scope.Source.(*editedView); isEdited {
		edited.View = s.View()
	} else {
		scope.Source = s.View()
	}
	return scope
}

// editedView is a state with what only automations could put there.
type editedView struct {
	*state.View
	allowances []*core.Allowance
	pauses     map[core.JobID]core.Pause
}

func (v *editedView) Allowances() iter.Seq[*core.Allowance] { return slices.Values(v.allowances) }

func (v *editedView) AllowancesFor(spec *core.JobSpec) []*core.Allowance {
	return slices.DeleteFunc(slices.Clone(v.allowances), func(a *core.Allowance) bool { return a.Account != spec.Account })
}

func (v *editedView) Job(id core.JobID) *core.Job {
	job := v.View.Job(id)
	if pause, isEdited := v.pauses[id]; isEdited {
		job = new(*job)
		job.Pause = &pause
	}
	return job
}

func (v *editedView) edit(jobs iter.Seq[*core.Job]) iter.Seq[*core.Job] {
	var edited []*core.Job
	for job := range jobs {
		edited = append(edited, v.Job(job.ID))
	}
	return slices.Values(edited)
}

func (v *editedView) Pending() iter.Seq[*core.Job]   { return v.edit(v.View.Pending()) }
func (v *editedView) Allocated() iter.Seq[*core.Job] { return v.edit(v.View.Allocated()) }

func terms(t core.Terms) sitetest.Edit {
	return func(spec *core.JobSpec) {
		t.Partitions = spec.On().Partitions
		spec.Terms = new(t)
	}
}

func needs(licenses core.Gres) sitetest.Edit { return terms(core.Terms{Licenses: licenses}) }

func tasks(n, mostNodes uint32) sitetest.Edit {
	return func(spec *core.JobSpec) { spec.Tasks, spec.MaxNodes = n, mostNodes }
}

func exclusive(spec *core.JobSpec) { spec.Exclusive = true }

// limit gives the partition main these limits.
func (s *site) limit(limits core.Limits) {
	s.T.Helper()
	s.Specify(func(spec *core.ClusterSpec) {
		main := slices.IndexFunc(spec.Partitions, func(p core.Partition) bool { return p.Name == "main" })
		spec.QOS, spec.Partitions[main].QOS = []core.QOS{{Name: "limits", Limits: limits}}, "limits"
	})
}

func (s *site) reserve(reservations ...core.Reservation) {
	s.T.Helper()
	s.Specify(func(spec *core.ClusterSpec) { spec.Reservations = reservations })
}

// candidates returns those of the last Update, by priority.
func (q *Queue) candidates() (all []*Candidate) {
	line, _ := q.Lines()
	for _, e := range slices.Concat(line...) {
		c := new(Candidate)
		q.Expand(&e, c)
		all = append(all, c)
	}
	return all
}

// describe returns candidates such as "2@n1,n2 3/debug@n1". A job with several starts is "4x3@n1".
func (q *Queue) describe(candidates ...*Candidate) string {
	var all []string
	for _, c := range candidates {
		text := c.ID.String()
		if c.Count != 1 {
			text += fmt.Sprint("x", c.Count)
		}
		if c.Spec.Partition != core.DefaultPartition {
			text += "/" + c.Spec.Partition
		}
		var nodes []string
		for row := range q.Match.Sets.Nodes(c.Set).All() {
			nodes = append(nodes, q.Nodes.List[row].Name)
		}
		all = append(all, text+"@"+strings.Join(nodes, ","))
	}
	return strings.Join(all, " ")
}

func (s *site) update() []*Candidate {
	s.Queue.Update(s.scope())
	return s.Queue.candidates()
}

// offers updates the queue, checks its candidates and returns them.
func (s *site) offers(want string) []*Candidate {
	s.T.Helper()
	candidates := s.update()
	if got := s.Queue.describe(candidates...); got != want {
		s.T.Fatalf("the candidates are %q, want %q; reasons: %q", got, want, s.reasons())
	}
	return candidates
}

// reasons returns the changed ones, by job ID, as if no job were in the window.
func (s *site) reasons() (all []string) {
	q := &s.Queue
	q.SetBacklogReasons(make([]uint32, len(q.Entries)), q.Limits.Usage)
	slices.SortFunc(q.Waits, func(a, b core.Wait) int { return int(a.Job) - int(b.Job) })
	for _, wait := range q.Waits {
		all = append(all, fmt.Sprint(wait.Job, " ", wait.Reason))
	}
	return all
}

// explains checks those reasons, and gives them to the jobs.
func (s *site) explains(want ...string) {
	s.T.Helper()
	sitetest.Equal(s.T, "reasons", s.reasons(), want)
	s.Apply(core.ApplyPlan{Plan: core.Plan{Waits: s.Queue.Waits}})
}

// after returns a time in Unix milliseconds as a duration from the epoch.
func after(at int64) string {
	switch at {
	case 0:
		return "now"
	case inventory.Never:
		return "never"
	}
	return time.UnixMilli(at).Sub(epoch).String()
}

func expected(id core.JobID, in time.Duration, nodes ...string) core.ExpectedStart {
	return core.ExpectedStart{Job: id, At: epoch.Add(in), Nodes: nodes}
}

func nice(n uint32) sitetest.Edit { return func(spec *core.JobSpec) { spec.Nice = n } }

func hold(spec *core.JobSpec) { spec.Hold = true }

// omits leaves options to the job's partition.
func omits(options core.Omitted) sitetest.Edit {
	return func(spec *core.JobSpec) { spec.Origin = &core.Origin{Omitted: options} }
}

// threaded adds a node with 8 CPUs and so many threads on each core. Jobs then take whole cores.
func (s *site) threaded(name string, threads int) {
	s.T.Helper()
	s.Apply(core.RegisterNode{
		Name: name, Agent: name, Capacity: core.Resources{CPUs: 8, MemoryMiB: 800},
		Labels: map[string]string{core.LabelThreads: fmt.Sprint(threads)},
	})
	s.Specify(func(spec *core.ClusterSpec) { spec.Jobs.WholeCores = new(true) })
}

// sized has the nodes n1, n2 and so on, with so many CPUs.
func sized(t *testing.T, cpus ...uint32) *site {
	s := newSite(t, 0)
	for i, n := range cpus {
		s.Register(fmt.Sprint("n", i+1), core.Resources{CPUs: n, MemoryMiB: 400})
	}
	return s
}

// fast gives some nodes that feature.
func (s *site) fast(nodes string) {
	s.T.Helper()
	s.Specify(func(spec *core.ClusterSpec) { spec.Nodes = []core.NodeSpec{{Nodes: nodes, Features: []string{"fast"}}} })
}

// apart has n1 in main, and the other nodes in other.
func apart(t *testing.T, cpus ...uint32) *site {
	s := sized(t, cpus...)
	s.Partitions(core.Partition{Name: "main", Nodes: "n1"}, core.Partition{Name: "other", Nodes: "n[2-9]"})
	return s
}

// tiered adds the partition high above main.
func (s *site) tiered() {
	s.T.Helper()
	s.Partitions(core.Partition{Name: "main"}, core.Partition{Name: "high", Tier: 2})
}

// give sets the reason of a job, as a plan does.
func (s *site) give(id core.JobID, reason core.Reason) {
	s.T.Helper()
	s.Apply(core.ApplyPlan{Plan: core.Plan{Waits: []core.Wait{{Job: id, Reason: reason}}}})
}

// settles is explains after an update, and checks that the next update has nothing to add.
func (s *site) settles(want ...string) {
	s.T.Helper()
	s.update()
	s.explains(want...)
	s.update()
	s.explains()
}

func (s *site) explain(id core.JobID) core.Explanation {
	return Explain(s.scope(), s.Job(id), Restriction{}, true)
}

func amounts(takes []cluster.Take) (all []uint64) {
	for _, take := range takes {
		all = append(all, take.Amount)
	}
	return all
}
