package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// richSite is a state in which much follows from few jobs. Its cluster has a fixed size.
type richSite struct {
	*replica
	jobs, elements int // of each kind, and of each large array

	root, running core.JobID // plain jobs; the first is pending
	lost          core.JobID // its node is presumed to have failed
	split, whole  core.JobID // arrays, with a record for each element and with one for all
	follower      core.JobID // split, and follows split with aftercorr
	finished      core.JobID // an array with a cancelled record for each element
	chainEnd      core.JobID // of a chain from root
	others        []core.JobID
}

const (
	externalJob = 7
	richCPUs    = 8
)

func newRichSite(t testing.TB, jobs, elements int) *richSite {
	s := &richSite{replica: newReplica(t), jobs: jobs, elements: elements}
	s.budget = db.NoBudget
	s.complete(s.replacement(richSpec))
	for _, name := range []string{"n1", "n2", "n3"} {
		s.addNode(name, richCPUs, 0)
	}
	s.operator("mender")
	s.install(plugin(core.PluginAutomation, cron, "1.0.0"), cron)
	s.activate(cronActivation())
	s.reportExternal(core.ExternalJob{ID: externalJob, Name: "work", Running: indexSet(0)})

	s.root, s.running, s.lost = s.submit(job())[0], s.run("n1"), s.mustStart(s.submit(job(noRequeue))[0], "n3")
	s.split, s.whole, s.finished = s.splitArray(nil), s.submitArray(elements, nil), s.splitArray(nil)
	s.follower = s.splitArray(awaiting(core.AfterCorr, s.split))
	s.complete(cancelOf(selected(s.finished)))
	s.addFollowers()
	s.addPlainDependents()
	s.others = s.submitMany(jobs, func(i int, spec *core.JobSpec) {
		spec.User, spec.Partition, spec.TimeLimit = "bob", "extra", core.Unlimited
		spec.Terms = &core.Terms{Partitions: "extra,main", Hints: core.Hints{"forged.key=1"}}
	})
	for range jobs { // each leaves an idempotency key
		s.cancel(whole(s.submit(job())[0]))
	}
	s.markDown("n3")
	s.now = s.now.Add(2 * time.Hour)
	return s
}

func richSpec(s *core.ClusterSpec) {
	limits := core.Limits{Group: core.Bounds{Submitted: most(1 << 30)}}
	s.FirstJobID = 100
	s.Partitions = append(s.Partitions, core.Partition{Name: "extra", TimeLimit: core.Duration(time.Hour)})
	s.Accounts = []core.Account{{Name: "top", Limits: limits}, {Name: "lab", Parent: "top", Limits: limits}}
	for _, name := range []string{"ann", "bob"} {
		s.Users = append(s.Users, core.User{Name: name, Accounts: []core.Membership{{Account: "lab"}}})
	}
	s.Nodes = []core.NodeSpec{{Nodes: "cloud1", Cloud: core.CloudNode{CPUs: 2, MemoryMiB: 100}}}
	s.Reservations = repeatingReservations(5, 24*time.Hour)
}

// repeatingReservations share a node, and follow a clock with daylight saving time.
func repeatingReservations(n int, repeat time.Duration) (list []core.Reservation) {
	slot := (repeat / time.Duration(n)).Truncate(time.Second)
	for i := range n {
		from := start.Truncate(time.Hour).Add(time.Duration(i) * slot)
		list = append(list, core.Reservation{
			Name: fmt.Sprint("r", i), Nodes: "reserved", Users: []string{"ann"}, Start: from, End: from.Add(slot),
			Repeat: core.Duration(repeat), TimeZone: "CET-1CEST,M3.5.0,M10.5.0/3",
		})
	}
	return list
}

// splitArray submits an array, and gives each element but one a record.
func (s *richSite) splitArray(terms *core.Terms) core.JobID {
	id := s.submitArray(s.elements, terms)
	s.complete(updateOf(elementsOf(id, s.elements-1, 1), core.JobChanges{Comment: new("own")}))
	return id
}

func (s *richSite) addFollowers() {
	for i := range s.jobs / 10 {
		s.submitArray(s.elements, awaiting(core.AfterCorr, []core.JobID{s.whole, s.split}[:1+i%2]...))
	}
}

// addPlainDependents adds jobs that all have one name.
func (s *richSite) addPlainDependents() {
	each := func(n int, terms func(i int) *core.Terms) {
		s.submitMany(n, func(i int, spec *core.JobSpec) { spec.Terms = terms(i) })
	}
	kinds := []string{core.After, core.AfterAny, core.AfterOK, core.AfterNotOK, core.AfterCorr}
	for _, on := range []core.JobID{s.root, s.running, s.lost, s.split, s.whole, externalJob} {
		each(s.jobs, func(i int) *core.Terms { return awaiting(kinds[i%len(kinds)], on) })
	}
	each(s.jobs, func(i int) *core.Terms {
		return &core.Terms{Dependencies: []core.Dependency{dependency(core.AfterOK, element(s.whole, uint32(i%s.elements)))}}
	})
	each(s.jobs, func(int) *core.Terms { return awaiting(core.Singleton, 0) })
	for range s.jobs / 10 {
		doomed := job(onTerms(core.Terms{Dependencies: awaiting(core.AfterOK, s.root).Dependencies, EndIfInvalid: true}))
		s.submitHet(slices.Repeat([]core.JobSpec{doomed}, 3)...)
	}
	s.chainEnd = s.root
	for range s.jobs {
		terms := awaiting(core.AfterOK, s.chainEnd)
		terms.EndIfInvalid = true
		s.chainEnd = s.submit(job(onTerms(*terms)))[0]
	}
}

// fork returns a site that begins with this one's state.
func (s *richSite) fork(t testing.TB, budget int) *richSite {
	forked, r := *s, *s.replica
	r.t, r.Store = t, New()
	r.budget, forked.replica = budget, &r
	r.current.Store(newView(s.View().state))
	return &forked
}
