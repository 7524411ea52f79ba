package state

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/plans"
)

// preempting has the partitions of specifyTiers with changes, and the nodes n1 to n3.
func preempting(t *testing.T, level uint32, change func(*core.ClusterSpec)) *replica {
	r := withNodes(atLevel(level, newReplica(t)))
	r.specify(func(s *core.ClusterSpec) {
		specifyTiers(s)
		if change != nil {
			change(s)
		}
	})
	return r
}

func (r *replica) urgent(changes ...func(*core.JobSpec)) core.JobID {
	return r.submit(job(append(changes, in("urgent"))...))[0]
}

func memory(mib uint64) func(*core.JobSpec) { return func(s *core.JobSpec) { s.MemoryMiB = mib } }

func TestVictimsMustFreeEnough(t *testing.T) {
	exclusive := func(s *core.JobSpec) { s.Exclusive = true }
	allMemory := func(s *core.JobSpec) { s.Terms = &core.Terms{AllMemory: true} }
	ownNodes := func(s *core.JobSpec) { s.UID, s.Terms = 7, &core.Terms{ExclusiveUser: true} }
	for name, c := range map[string]struct {
		fate     string
		other    string // the state of a second job on the node, with the same size as the victim
		pending  func(*core.JobSpec)
		suffices bool
	}{
		"beside another job":        {core.PreemptCancel, "running", cpus(2), true},
		"that is in the way":        {core.PreemptCancel, "running", cpus(3), false},
		"unless it is ending":       {core.PreemptSuspend, "ending", memory(600), true},
		"memory of an ended job":    {core.PreemptCancel, "", memory(1000), true},
		"memory of a suspended one": {core.PreemptSuspend, "", memory(1000), false},
		"alone beside a job":        {core.PreemptCancel, "running", exclusive, false},
		"all memory, ended":         {core.PreemptCancel, "", allMemory, true},
		"all memory, suspended":     {core.PreemptSuspend, "", allMemory, false},
		"own nodes, ended":          {core.PreemptCancel, "ending", ownNodes, true},
		"own nodes, suspended":      {core.PreemptSuspend, "", ownNodes, false},
		"own nodes, beside a job":   {core.PreemptCancel, "running", ownNodes, false},
	} {
		r := preempting(t, 6, func(s *core.ClusterSpec) { s.Jobs.ZeroMeansAllMemory = new(true) })
		victim := r.runAs(in(c.fate), cpus(2), memory(400))
		if c.other != "" {
			other := r.runAs(in(c.fate), cpus(2), memory(400))
			if c.other == "ending" {
				must(r.cancel(whole(other)))
			}
		}
		want(t, name, len(r.preempt(r.urgent(c.pending), "n1", victim).Preempted) == 1, c.suffices)
	}
	r := preempting(t, 6, nil)
	victim := r.runAs(in(core.PreemptCancel), on(2), cpus(2))
	r.runAs(in("stays"), cpus(2))
	want(t, "what it holds elsewhere", len(r.preempt(r.urgent(cpus(4)), "n1", victim).Refused), 1)
	r.accepted(core.DrainNode{Name: "n2", Drain: true})
	want(t, "on a drained node", len(r.preempt(r.urgent(), "n2", victim).Refused), 1)
}

func TestPreemptorCountsOnLicensesThatWillBeFree(t *testing.T) {
	licensed := onTerms(core.Terms{Licenses: "lic:1"})
	for name, c := range map[string]struct {
		reclaims     bool
		fate, holder string
		preempts     bool
	}{
		"its victim's":         {true, core.PreemptCancel, "victim", true},
		"without the rule":     {false, core.PreemptCancel, "victim", false},
		"a suspended victim's": {true, core.PreemptSuspend, "victim", false},
		"another job's":        {true, core.PreemptCancel, "other", false},
		"an ending job's":      {true, core.PreemptCancel, "ending", true},
	} {
		r := preempting(t, 6, func(s *core.ClusterSpec) { s.Licenses, s.Jobs.ReclaimLicenses = "lic:1", &c.reclaims })
		victim := r.runAs(in(c.fate), licensed)
		if holder := victim; c.holder != "victim" {
			victim = r.runAs(in(c.fate))
			if c.holder == "ending" {
				must(r.cancel(whole(holder)))
			}
		}
		want(t, name, len(r.preempt(r.urgent(licensed), "n1", victim).Preempted) == 1, c.preempts)
	}
}

func TestPeersPreemptOnlyWithinTheirPartition(t *testing.T) {
	for name, c := range map[string]struct {
		partition, victimQOS string
		preempts             bool
	}{"a peer": {"peers", "low", true}, "another partition": {"stays", "low", false}, "a higher QOS": {"peers", "high", false}} {
		r := preempting(t, 6, func(s *core.ClusterSpec) {
			s.Partitions = append(s.Partitions, core.Partition{Name: "peers", Preempt: core.PreemptCancel, PreemptPeers: true})
			s.QOS = []core.QOS{{Name: "high", Preempts: []string{"low"}}, {Name: "low"}}
		})
		victim := r.runAs(in("peers"), func(s *core.JobSpec) { s.QOS = c.victimQOS })
		id := r.submit(job(in(c.partition), func(s *core.JobSpec) { s.QOS = "low" }))[0]
		want(t, name, len(r.preempt(id, "n1", victim).Preempted) == 1, c.preempts)
	}
}

func TestVictimRunsOnForItsGraceTime(t *testing.T) {
	graced := func() (*replica, core.JobID, core.JobID) {
		r := preempting(t, 6, func(s *core.ClusterSpec) { s.Jobs.GraceTime = new(core.Duration(time.Minute)) })
		victim, id := r.runAs(in(core.PreemptCancel), cpus(4)), r.urgent()
		r.preempt(id, "n1", victim)
		return r, victim, id
	}
	r, victim, id := graced()
	expire := core.ApplyPlan{Plan: core.Plan{Expired: []core.JobID{victim, id, 99}}}
	want(t, "a second preemption", len(r.preempt(id, "n1", victim).Refused), 1)
	r.apply(expire)
	wantState(r, victim, core.JobRunning)
	wantState(r, id, core.JobPending)
	r.now = r.now.Add(time.Minute)
	r.apply(expire)
	wantState(r, victim, core.JobCompleting)
	r, victim, _ = graced()
	r.tell(victim, core.JobReport{State: core.JobCompleted, Ran: time.Second})
	wantState(r, victim, core.JobPreempted)
	r, _, id = graced()
	suspended := r.mustStart(r.submit(job(in(core.PreemptCancel)))[0], "n2")
	r.suspend(suspended)
	r.preempt(id, "n2", suspended)
	wantState(r, suspended, core.JobCompleting)
}

func TestSuspendedJobLeavesFreedCPUsToThePreemptor(t *testing.T) {
	hold := func(r *replica, id core.JobID) {
		r.apply(core.HoldJobs{JobSelection: selected(id), Hold: core.HeldByUser, By: "ann"})
	}
	for name, c := range map[string]struct {
		level uint32
		then  func(r *replica, preemptor core.JobID)
		state core.JobState
	}{
		"for a while":           {6, func(r *replica, _ core.JobID) { r.apply() }, core.JobSuspended},
		"not for ever":          {6, func(r *replica, _ core.JobID) { r.now = r.now.Add(plans.StartGrace); r.apply() }, core.JobRunning},
		"not to a held one":     {6, hold, core.JobRunning},
		"nor a cancelled one":   {6, func(r *replica, id core.JobID) { must(r.cancel(whole(id))) }, core.JobRunning},
		"and not below level 6": {5, func(*replica, core.JobID) {}, core.JobRunning},
	} {
		r := preempting(t, c.level, func(s *core.ClusterSpec) { s.Partitions = append(s.Partitions, core.Partition{Name: "top", Tier: 2}) })
		low, first := r.runAs(in(core.PreemptSuspend), cpus(4)), r.urgent(cpus(4))
		r.preempt(first, "n1", low)
		second := r.submit(job(in("top"), cpus(4)))[0]
		r.preempt(second, "n1", first)
		r.now = r.now.Add(time.Hour)
		r.report(first, core.JobCancelled)
		c.then(r, second)
		want(t, name, r.View().Job(low).State, c.state)
	}
}

func TestSuspendedJobWaitsWhileOtherVictimsExit(t *testing.T) {
	r := preempting(t, 6, nil)
	suspended, cancelled, own := r.runAs(in(core.PreemptSuspend)), r.runAs(in(core.PreemptCancel)), r.runAs(in(core.PreemptSuspend))
	r.suspend(own)
	running := r.runAs(in("stays"))
	id := r.urgent(cpus(3))
	r.preempt(id, "n1", suspended, cancelled)
	r.now = r.now.Add(time.Hour)
	r.apply()
	wantState(r, suspended, core.JobSuspended)
	want(t, "an operator's suspension", r.View().Job(own).Paused().PreemptedBy, 0)
	want(t, "a job that runs on", r.View().Job(running).Paused().PreemptedBy, 0)
	want(t, "a resumption of a preempted job", one[core.Controlled](r, core.ResumeJobs{JobSelection: selected(suspended), By: "ada"}).Changed, 0)
	must(r.cancel(whole(id)))
	r.apply(core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index})
	r.report(cancelled, core.JobCancelled)
	wantState(r, suspended, core.JobRunning)
}

func TestHeterogeneousJobPreemptsWithAnyComponent(t *testing.T) {
	for part := range 2 {
		r := preempting(t, 6, nil)
		node := fmt.Sprint("n", part+1)
		victim := r.mustStart(r.submit(job(in(core.PreemptSuspend), cpus(4)))[0], node)
		leader := r.submitHet(job(in("urgent")), job(in("urgent")))
		parts := []core.Preempt{{Start: core.Start{Job: leader, Nodes: []string{"n1"}}}, {Start: core.Start{Job: leader + 1, Nodes: []string{"n2"}}}}
		parts[part].Victims = []core.JobID{victim}
		want(t, "started", one[core.Planned](r, core.ApplyPlan{Plan: core.Plan{Preempts: parts}}).Started, []core.JobID{leader, leader + 1})
	}
}
