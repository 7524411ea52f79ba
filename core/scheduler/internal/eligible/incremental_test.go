package eligible

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

// workload changes a site at random.
type workload struct {
	*site
	*rand.Rand
	features []sitetest.Edit // that its jobs may have
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func newWorkload(t *testing.T, seed uint64) *workload {
	w := &workload{site: newSite(t, 6), Rand: rand.New(rand.NewPCG(seed, 1))}
	w.given.Splits = seed%2 == 0
	w.specify()
	all := []sitetest.Edit{
		sitetest.In("main,side"), sitetest.In("side,high,main"), sitetest.In("high"), sitetest.Array("1-4%2"), sitetest.Wide(2), exclusive,
		needs("lic:1"), needs("lic:2"), tasks(5, 3), terms(core.Terms{Prefer: "fast"}), terms(core.Terms{MinTime: time.Minute}),
		func(spec *core.JobSpec) { spec.Nice = w.Uint32N(50) },
		func(spec *core.JobSpec) { spec.MemoryMiB = pick[uint64](w.Rand, 50, 60, 200) },
		func(spec *core.JobSpec) { terms(core.Terms{Begin: w.Now.Add(w.minutes())})(spec) },
		func(spec *core.JobSpec) { terms(core.Terms{End: w.Now.Add(spec.TimeLimit + w.minutes())})(spec) },
	}
	for range 6 {
		w.features = append(w.features, pick(w.Rand, all...))
	}
	return w
}

func (w *workload) minutes() time.Duration { return time.Duration(1+w.IntN(40)) * time.Minute }

func (w *workload) specify() {
	w.Specify(func(spec *core.ClusterSpec) {
		spec.Partitions = []core.Partition{
			{Name: "main", Default: true, Nodes: "n[1-4]", QOS: "limits", Priority: 1},
			{Name: "side", Nodes: "n[4-6]", Priority: w.Uint32N(3)},
			{Name: "high", Nodes: "n6", Tier: 2},
		}
		spec.QOS = []core.QOS{{Name: "limits", Limits: pick(w.Rand,
			core.Limits{}, core.Limits{}, core.Limits{PerUser: core.Bounds{CPUs: new(uint32(8))}}, core.Limits{Group: core.Bounds{Nodes: new(uint32(2))}},
		)}}
		spec.Licenses, spec.Nodes = "lic:3", []core.NodeSpec{{Nodes: "n[2,5]", Features: []string{"fast"}}}
		spec.Priority = core.PriorityRules{
			Age: pick[uint32](w.Rand, 0, 100), FairShare: pick[uint32](w.Rand, 0, 1000), JobSize: pick[uint32](w.Rand, 0, 100), Partition: 10,
			MaxAge: core.Duration(2 * time.Hour),
		}
		spec.Reservations = nil
		if start := w.Now.Add(w.minutes()).Truncate(time.Minute); w.IntN(3) == 0 {
			spec.Reservations = []core.Reservation{{Name: "r", Nodes: "n[3-4]", Start: start, End: start.Add(w.minutes()), Users: []string{"root"}}}
		}
	})
}

func (w *workload) submit() {
	job := sitetest.Submission(
		sitetest.By(pick(w.Rand, "ann", "bob", "cy")), sitetest.CPUs(pick[uint32](w.Rand, 1, 2, 4)),
		sitetest.Lasts(pick(w.Rand, 10*time.Minute, 11*time.Minute, time.Hour)),
	)
	job.Spec.Requeue = true
	if w.IntN(3) > 0 {
		pick(w.Rand, w.features...)(&job.Spec)
	}
	if job.Spec.Tasks > 2 {
		job.Spec.CPUsPerTask = 1
	}
	w.SubmitAll(slices.Repeat([]core.Submission{job}, pick(w.Rand, 1, 1, 2, 12)))
}

func (w *workload) startOne() {
	q := &w.Queue
	fitting := slices.DeleteFunc(q.candidates(), func(c *Candidate) bool { return !q.HasRoom(c) || c.Split != nil })
	if len(fitting) > 0 {
		c := pick(w.Rand, fitting...)
		w.Apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: c.ID, Nodes: q.EarliestNodes(c), Partition: c.OtherPartition()}}}})
	}
}

func (w *workload) step() {
	pending, running := slices.Collect(w.View().Pending()), slices.Collect(w.View().Allocated())
	switch n := w.IntN(40); {
	case n < 8 || len(pending) == 0:
		w.submit()
	case n < 18:
		w.startOne()
	case n < 22 && len(running) > 0:
		w.Finish(pick(w.Rand, running...).ID)
	case n < 24 && len(running) > 0:
		w.Requeue(pick(w.Rand, running...).ID)
	case n < 27:
		w.Cancel(pick(w.Rand, pending...).ID)
	case n < 29:
		changes := core.JobChanges{TimeLimit: new(w.minutes())}
		w.Apply(core.UpdateJobs{JobSelection: core.SelectionOf(pick(w.Rand, pending...)), Changes: changes, By: "root"})
	case n < 30:
		w.Apply(core.HoldJobs{JobSelection: core.SelectionOf(pick(w.Rand, pending...)), Hold: core.HeldByUser, By: "root"})
	case n < 31:
		w.specify()
	case n < 32:
		w.given.Hidden = map[string]bool{pick(w.Rand, "n1", "n4", "none"): true}
	default:
		w.Now = w.Now.Add(pick(w.Rand, time.Second, 2*time.Second, w.minutes()))
	}
}

// content describes all that later stages read of a queue. The second result has no priorities.
func (q *Queue) content(t *testing.T) (all, requests []string) {
	byPriority, byAge := q.Lines()
	if byAge == nil {
		byAge = byPriority
	}
	byKind, byAssociation := make([]uint32, len(q.Groups.Kinds)), make([]uint32, q.Associations())
	for _, e := range slices.Concat(byAge...) {
		var c Candidate
		q.Expand(&e, &c)
		kind := q.Groups.Kinds[e.Kind]
		footprint := q.Groups.Footprints[kind.Footprint]
		text := fmt.Sprint(q.describe(&c), c.Nodes, c.Need, c.TimeLimit, c.Submitted, kind.Tier, kind.Memory, kind.TimeLimit)
		text += fmt.Sprint(footprint.Nodes, footprint.CPUs, footprint.Whole, q.Match.Sets.Nodes(kind.Set), q.Match.Sets.Nodes(footprint.Set))
		for _, other := range q.OtherPartitions(&c) {
			text += " " + q.describe(&other)
		}
		requests = append(requests, text)
		byKind[e.Kind]++
		byAssociation[e.Association]++
	}
	for _, e := range slices.Concat(byPriority...) {
		all = append(all, fmt.Sprint(q.ID(&e), " ", e.Priority))
	}
	hasCounts := slices.Equal(byKind, q.Groups.Jobs) && slices.Equal(byAssociation, q.JobsByAssociation()) && q.Len() == len(requests)
	sitetest.Equal(t, "the counts agree with the entries", hasCounts, true)
	return append(append(all, requests...), fmt.Sprint(q.Expired, q.Due, q.Polls, len(q.Claimants()))), requests
}

func TestQueueThatFollowsTheStateEqualsANewOne(t *testing.T) {
	for seed := range uint64(16) {
		w := newWorkload(t, seed)
		var last []string
		for step := 0; step < 120 && !t.Failed(); step++ {
			w.step()
			fresh := &site{Site: w.Site, given: w.given}
			fresh.Queue.Update(fresh.scope())
			w.Queue.Update(w.scope())
			isUnchanged := w.Queue.Unchanged

			what := fmt.Sprintf("seed %d, step %d", seed, step)
			got, requests := w.Queue.content(t)
			want, _ := fresh.Queue.content(t)
			if !slices.Equal(got, want) || (isUnchanged && !slices.Equal(requests, last)) {
				sitetest.Equal(t, what, got, want)
				sitetest.Equal(t, what+", which is called unchanged", requests, last)
			}
			last = requests
			w.explains(fresh.reasons()...)
		}
	}
}

func TestQueueIsUnchangedUntilItsJobsOrNodesChange(t *testing.T) {
	for name, test := range map[string]struct {
		change      func(*site)
		isUnchanged bool
	}{
		"time":         {isUnchanged: true, change: func(s *site) { s.Now = s.Now.Add(time.Minute) }},
		"a held job":   {isUnchanged: true, change: func(s *site) { s.Submit(func(spec *core.JobSpec) { spec.Hold = true }) }},
		"a submission": {change: func(s *site) { s.Submit() }},
		"an end":       {change: func(s *site) { s.Finish(1) }},
		"a node":       {change: func(s *site) { s.Register("n3", core.Resources{CPUs: 1}) }},
		"the clock":    {change: func(s *site) { s.Now = s.Now.Add(-time.Second) }},
		"the scope":    {change: func(s *site) { s.given.Partitions = []string{"main"} }},
		"shares":       {change: func(s *site) { s.given.Splits = true }},
		"a claim":      {change: func(s *site) { s.given.Claims = []Claim{{ExpectedStart: expected(9, 0, "n1")}} }},
		"a preemption": {change: func(s *site) {
			s.given.Preemptions = []Preemption{{Start: sitetest.StartOn(2, "n1"), Spec: s.Job(2).Spec}}
		}},
	} {
		s := newSite(t, 2)
		s.Run("n1")
		s.Submit()
		s.update()
		test.change(s)
		s.update()
		sitetest.Equal(t, name, s.Queue.Unchanged, test.isUnchanged)
		s.given.Claims, s.given.Preemptions = nil, nil
		s.update()
		s.update()
		sitetest.Equal(t, "after "+name, s.Queue.Unchanged, true)
	}
}

func TestUpdateAssessesOnlyWhatMayHaveChanged(t *testing.T) {
	s := newSite(t, 2)
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: new(uint32(4))}})
	s.SubmitMany(3, sitetest.CPUs(2))
	s.SubmitMany(3, sitetest.By("bob"))
	for name, change := range []func() (cohorts int){
		func() int { return 2 },
		func() int { return 0 },
		func() int { s.Submit(sitetest.By("cy")); return 1 },
		func() int { s.Start(4, "n1"); return 0 },
		func() int { s.Start(1, "n1"); return 0 },
		func() int { s.Start(2, "n2"); return 1 },
		func() int { return 0 },
	} {
		want := change()
		s.Queue.Update(s.scope())
		sitetest.Equal(t, fmt.Sprint("cohorts in step ", name), s.Queue.cohorts.live, want)
		sitetest.Equal(t, "resets of the caches", s.Queue.generation, 1)
	}
}

func TestCachesShrinkWithTheQueue(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	s.update()
	for i := range 400 {
		id := s.Submit(sitetest.Lasts(time.Duration(i+1) * time.Minute))
		s.update()
		s.Cancel(id)
		if q := &s.Queue; len(q.cohorts.known) > 80 || len(q.Entries) > 80 || len(q.Groups.Kinds) > 80 {
			t.Fatalf("%d cohorts, %d entries and %d kinds for one job", len(q.cohorts.known), len(q.Entries), len(q.Groups.Kinds))
		}
	}
	s.offers("1@n1")
}

func TestRequestsShareACohortUnlessTheirAssessmentMayDiffer(t *testing.T) {
	deadline := func(hours time.Duration) sitetest.Edit { return terms(core.Terms{End: epoch.Add(hours * time.Hour)}) }
	unlimited := func(edit sitetest.Edit) sitetest.Edit {
		return func(spec *core.JobSpec) {
			edit(spec)
			spec.TimeLimit = core.Unlimited
		}
	}
	shortened := func(hours time.Duration) sitetest.Edit {
		return unlimited(terms(core.Terms{End: epoch.Add(hours * time.Hour), MinTime: time.Minute}))
	}
	component := func(hours time.Duration) sitetest.Edit {
		return terms(core.Terms{End: epoch.Add(hours * time.Hour), HetSize: 2})
	}
	for name, test := range map[string]struct {
		a, b     sitetest.Edit
		isShared bool
	}{
		"names":                 {isShared: true, a: sitetest.CPUs(1), b: func(s *core.JobSpec) { s.Name, s.Comment, s.Nice = "b", "c", 5 }},
		"begin times":           {isShared: true, a: terms(core.Terms{Begin: epoch}), b: terms(core.Terms{Dependencies: []core.Dependency{{}}})},
		"slack deadlines":       {isShared: true, a: deadline(2), b: deadline(3)},
		"with a shortest limit": {isShared: true, a: shortened(2), b: shortened(3)},
		"binding deadlines":     {a: unlimited(deadline(2)), b: unlimited(deadline(3))},
		"of components":         {a: component(2), b: component(3)},
		"exclusive":             {a: sitetest.CPUs(1), b: exclusive},
		"contiguous":            {a: terms(core.Terms{}), b: terms(core.Terms{Contiguous: true})},
	} {
		var cs cohorts
		a, b := sitetest.Submission(test.a).Spec, sitetest.Submission(test.b).Spec
		before := b.On().End
		sitetest.Equal(t, name, cs.of(&a) == cs.of(&b), test.isShared)
		sitetest.Equal(t, name+": the job's own deadline", b.On().End, before)
	}
}

func TestSimilarRequestsShareABucket(t *testing.T) {
	s := newSite(t, 3)
	s.given.Splits = true
	s.Partitions(core.Partition{Name: "main"}, core.Partition{Name: "high", Tier: 2})
	s.Submit(memory(100))
	s.Submit(memory(127), sitetest.Lasts(59*time.Minute))
	s.Submit(memory(128))
	s.Submit(memory(100), sitetest.Lasts(2*time.Hour))
	s.Submit(sitetest.CPUs(2), exclusive, sitetest.In("high"))
	s.Submit(tasks(6, 3))
	s.update()
	q := &s.Queue
	var kinds [][5]uint32
	for _, e := range q.Entries {
		k := q.Groups.Kinds[e.Kind]
		kinds = append(kinds, [5]uint32{k.Footprint, k.Bucket, k.Memory, k.TimeLimit, k.Tier - q.Groups.Kinds[1].Tier})
	}
	sitetest.Equal(t, "kinds", kinds, [][5]uint32{
		{0, 0, 100, 3600}, {0, 0, 127, 3540}, {0, 1, 128, 3600}, {0, 2, 100, 7200}, {1, 3, 0, 3600, kinds[4][4]}, {2, 4, 100, 3600},
	})
	sitetest.Equal(t, "buckets", q.Groups.Buckets(), 5)
	whole, split := q.Groups.Footprints[1], q.Groups.Footprints[2]
	sitetest.Equal(t, "a whole node", []any{whole.Nodes, whole.CPUs, whole.Whole, kinds[4][4] > 0}, []any{uint32(1), uint32(4), true, true})
	sitetest.Equal(t, "unequal shares", []any{split.CPUs, split.AllCPUs}, []any{uint32(1), uint64(6)})
}

func TestRecordsOfAPassFollowTheJobsAndKeepWhatIsUnchanged(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var r records
	jobs := make([]*core.Job, 12)
	for range 300 {
		for range 3 {
			at := random.IntN(len(jobs))
			jobs[at] = pick(random, nil, &core.Job{ID: core.JobID(at + 1)})
		}
		before := slices.Clone(r.list)
		var want, got []string
		r.beginPass()
		for _, job := range jobs {
			if job != nil {
				r.advance(job)
				isKept := slices.ContainsFunc(before, func(old record) bool { return old.job == job })
				want = append(want, fmt.Sprintf("%d %p %t", job.ID, job, isKept))
			}
		}
		r.endPass()
		for i := range r.list {
			got = append(got, fmt.Sprintf("%d %p %t", r.list[i].id, r.list[i].job, r.list[i].valid))
			r.list[i].valid = true
		}
		holdsJob := slices.ContainsFunc(r.list[len(r.list):cap(r.list)], func(old record) bool { return old.job != nil })
		if !slices.Equal(got, want) || holdsJob {
			t.Fatalf("got %q, want %q; a job that has left is held: %t", got, want, holdsJob)
		}
	}
}

func TestBuffersOfALongQueueAreReleasedOnceItHasDrained(t *testing.T) {
	s := newSite(t, 1)
	s.Submit()
	for range 5 {
		s.SubmitMany(1000, sitetest.By("bob"))
	}
	s.update()
	selection := core.JobSelection{}
	for id := range core.JobID(5000) {
		selection.Refs = append(selection.Refs, core.JobRef{ID: id + 2})
	}
	for next := new(core.SelectionCursor); next != nil; {
		selection.From = *next
		next = s.Apply(core.CancelJobs{JobSelection: selection, By: "root"}).(core.Controlled).Next
	}
	s.offers("1@n1")
	sitetest.Equal(t, "is small", cap(s.Queue.records.list) < 100, true)
}

func memory(mib uint64) sitetest.Edit { return func(spec *core.JobSpec) { spec.MemoryMiB = mib } }
