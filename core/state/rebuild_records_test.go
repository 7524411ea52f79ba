package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

func startsOnce(spec *core.JobSpec) { spec.Requeue, spec.NoRequeue = false, true }

// rebuildNow is rebuild at the newest feature level.
func (r *replica) rebuildNow(saved []byte) (*replica, core.Restored) {
	next := atLevel(feature.RebuildRecords, newReplica(r.t))
	next.now, next.keys = r.now.Add(time.Hour), r.keys
	restored := one[core.Restored](next, core.RestoreState{
		Upload: next.uploadPacked(next.pack(nil, saved)), Foreign: true, ClusterID: "lost", Earlier: "first second",
	})
	next.restart()
	return next, restored
}

func (r *replica) outcomes() (all []string) {
	for _, job := range r.endedAttempts() {
		all = append(all, fmt.Sprint(job.DisplayID(), " ", job.State, " ", job.QueuedAgain(), " ", job.Elapsed(job.EndedAt)))
	}
	slices.Sort(all)
	return all
}

func TestRebuildRecordsTheAttemptsThatItEndsAndBillsNone(t *testing.T) {
	lost := billedSite(t)
	again, once := lost.submit(job(requeueable))[0], lost.submit(job(startsOnce))[0]
	elements := lost.submit(job(startsOnce, array(t, "1-2")))[0]
	saved := snapshot(t, lost.Store)
	lost.now = lost.now.Add(time.Minute)
	var records []*core.Job
	for _, id := range []core.JobID{again, once, elements, lost.submit(job(requeueable))[0]} {
		started := lost.mustStart(id, "n1")
		records = append(records, EndedByRebuild(lost.View().Job(started)))
	}

	r, restored := lost.rebuildNow(saved)
	want(t, "jobs", restored.Jobs, 4)
	want(t, "predecessors", r.View().Rebuild().Predecessors(), []string{"first", "second", "lost"})
	r.recoverJobs(records)
	r.recoverJobs(records[1:3]) // from the jobs' other nodes
	checkInvariants(t, r.View())
	want(t, "records", r.outcomes(), []string{"1 NODE_FAIL true 0s", "2 NODE_FAIL false 0s", "3_1 NODE_FAIL false 0s", "4 NODE_FAIL false 0s"})
	want(t, "states", []core.JobState{r.View().Job(again).State, r.View().Job(elements).State}, []core.JobState{core.JobPending, core.JobPending})
	want(t, "bill", slices.Max(append(slices.Collect(maps.Values(r.costs())), 0)), 0)
}

func TestResultOfTheFirstNodeOutranksAPresumedEndInEitherOrder(t *testing.T) {
	for _, isPresumedFirst := range []bool{true, false} {
		lost := billedSite(t)
		once := lost.submit(job(startsOnce))[0]
		next := lost.submit(job(after(core.Dependency{Kind: core.AfterOK, On: core.JobRef{ID: once}})))[0]
		saved, pending := snapshot(t, lost.Store), lost.View().Job(once)
		lost.now = lost.now.Add(time.Minute)
		lost.mustStart(once, "n1")
		lost.now = lost.now.Add(time.Minute)
		presumed := StartedOnce(pending, 1, lost.now, []string{"n0"})
		want(t, "the presumed start", fmt.Sprint(presumed.Attempt, presumed.NodeNames(), presumed.StartedAt.Equal(lost.now)), "1 [n0] true")
		lost.report(once, core.JobCompleted)
		records := []*core.Job{lost.View().Job(once), presumed}
		if isPresumedFirst {
			slices.Reverse(records)
		}

		r, _ := lost.rebuildNow(saved)
		r.recoverJobs(records[:1])
		r.recoverJobs(records[1:])
		checkInvariants(t, r.View())
		want(t, "records", r.outcomes(), lost.outcomes())
		want(t, "bill", r.costs(), lost.costs())
		want(t, "the dependent waits", r.View().Job(next).Awaits != nil, false)
	}
}

func TestEndedAttemptIsRequeuedOnlyIfItsJobRunsAgain(t *testing.T) {
	for name, test := range map[string]struct {
		saved, launched func(*core.JobSpec)
		then            func(r *replica, id core.JobID)
		want            string
	}{
		"requeueable":     {want: "true PENDING"},
		"forbidden later": {launched: startsOnce, want: "false NODE_FAIL"},
		"allowed later":   {saved: startsOnce, launched: func(spec *core.JobSpec) { spec.NoRequeue = false }, want: "false NODE_FAIL"},
		"cancelled since": {then: func(r *replica, id core.JobID) { must(r.cancel(whole(id))) }, want: "false CANCELLED"},
		"running again":   {then: func(r *replica, id core.JobID) { r.mustStart(id, "n1") }, want: "true RUNNING"},
		"finished again":  {then: func(r *replica, id core.JobID) { r.report(r.mustStart(id, "n1"), core.JobCompleted) }, want: "true COMPLETED"},
		"twice, too late": {saved: startsOnce, then: func(r *replica, id core.JobID) { r.mustStart(id, "n1") }, want: "true RUNNING"},
	} {
		lost, spec := billedSite(t), job(requeueable)
		if test.saved != nil {
			test.saved(&spec)
		}
		id := lost.submit(spec)[0]
		saved := snapshot(t, lost.Store)
		lost.now = lost.now.Add(time.Minute)
		lost.mustStart(id, "n1")
		launch := *lost.View().Job(id)
		launch.Spec, launch.RequeuedBy, launch.Pause = new(*launch.Spec), "ann", &core.Pause{Earlier: time.Hour}
		if test.launched != nil {
			test.launched(launch.Spec)
		}

		r, _ := lost.rebuildNow(saved)
		r.markDown("n0")
		r.accepted(core.RegisterNode{Name: "n1", Agent: "b", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
		r.now = r.now.Add(time.Minute)
		if test.then != nil {
			test.then(r, id)
		}
		r.recoverJobs([]*core.Job{EndedByRebuild(&launch)})
		at := slices.IndexFunc(r.endedAttempts(), (*core.Job).EndedByRebuild)
		if at < 0 {
			t.Fatalf("%s: no record among %q", name, r.outcomes())
		}
		record := r.endedAttempts()[at]
		want(t, name, fmt.Sprint(record.QueuedAgain(), " ", r.View().Job(id).State), test.want)
		want(t, name+": the record", fmt.Sprint(record.EndedAt.Equal(launch.StartedAt), record.Pause == nil, record.Message != ""), "true true true")
	}
}

func TestRecordsOfARebuildAreTakenInAnyOrder(t *testing.T) {
	lost := billedSite(t)
	elements := lost.submit(job(array(t, "1-3")))[0]
	saved := snapshot(t, lost.Store)
	for range 3 {
		lost.now = lost.now.Add(time.Minute)
		lost.report(lost.mustStart(elements, "n1"), core.JobCompleted)
	}
	records := lost.endedAttempts()
	slices.SortFunc(records, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) }) // the last element first
	past, err := PackHistory(records)
	must(err)
	r := atLevel(feature.RebuildRecords, newReplica(t))
	r.now = lost.now.Add(time.Hour)
	restored := one[core.Restored](r, core.RestoreState{
		Upload: r.uploadPacked(r.pack(past, saved)), Foreign: true, ClusterID: "lost", HistoryBytes: uint64(len(past)),
	})
	want(t, "recovered", restored.Recovered, 3)
	want(t, "records", r.outcomes(), lost.outcomes())
}

func TestCountOfRestartsGoesOnAfterARebuild(t *testing.T) {
	lost := billedSite(t)
	ids := lost.submit(job(requeueable), job(requeueable), job(requeueable))
	twice, later := ids[0], ids[1]
	lost.requeue(lost.mustStart(twice, "n1"))
	lost.report(twice, core.JobCancelled)
	lost.now = lost.now.Add(time.Hour)
	lost.mustStart(twice, "n1")
	saved := snapshot(t, lost.Store)
	lost.now = lost.now.Add(time.Minute)
	lost.mustStart(later, "n1")
	launch := lost.View().Job(later)

	r, _ := lost.rebuildNow(saved)
	r.recoverJobs([]*core.Job{EndedByRebuild(launch)})
	r.markDown("n0")
	r.accepted(core.RegisterNode{Name: "n1", Agent: "b", BootID: "2/s", Capacity: core.Resources{CPUs: 99}})
	r.now = r.now.Add(time.Hour)
	var restarts []uint32
	for _, id := range ids {
		r.mustStart(id, "n1")
		restarts = append(restarts, r.View().Job(id).Restarts())
	}
	want(t, "restarts", restarts, []uint32{2, 1, 0})
	checkInvariants(t, r.View())
}

func TestRebuildWithRerunRemembersThat(t *testing.T) {
	r := atLevel(feature.RebuildRecords, newReplica(t))
	upload := r.uploadPacked(r.pack(nil, snapshot(t, billedSite(t).Store)))
	one[core.Restored](r, core.RestoreState{Upload: upload, Foreign: true, ClusterID: "lost", Rerun: true})
	want(t, "rerun", r.View().Rebuild().Rerun, true)
}

func TestOnlyAPendingJobWithoutRequeueIsEndedWithoutItsLaunch(t *testing.T) {
	r := billedSite(t)
	id := r.submit(job(startsOnce))[0]
	once := r.View().Job(id)
	ids := r.submit(job(requeueable), job(startsOnce, array(t, "1-2")))
	r.mustStart(once.ID, "n1")
	for name, record := range map[string]*core.Job{
		"unknown":          StartedOnce(nil, 1, r.now, []string{"n1"}),
		"requeueable":      StartedOnce(r.View().Job(ids[0]), 1, r.now, []string{"n1"}),
		"array":            StartedOnce(r.View().Job(ids[1]), 1, r.now, []string{"n1"}),
		"an old attempt":   StartedOnce(once, 0, r.now, []string{"n1"}),
		"on no node":       StartedOnce(once, 1, r.now, nil),
		"running, as seen": StartedOnce(r.View().Job(once.ID), 2, r.now, []string{"n1"}),
	} {
		if record != nil {
			t.Errorf("%s: got a record", name)
		}
	}
}

func TestJobThatStartsOnceAlsoWaitsForNodesThatTheBackupLacks(t *testing.T) {
	lost := billedSite(t)
	again, once := lost.submit(job(requeueable))[0], lost.submit(job(startsOnce))[0]
	r, _ := lost.rebuildNow(snapshot(t, lost.Store))
	starts := func(id core.JobID) bool { return len(r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Started) == 1 }
	r.markDown("n0")
	r.accepted(core.RegisterNode{Name: "n1", Agent: "b", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
	want(t, "starts", []bool{starts(again), starts(once)}, []bool{true, false})
	r.now = r.now.Add(20 * time.Second)
	want(t, "a later start", starts(once), true)
}

func TestNobodyPaysForTheOutageOfASavedAttempt(t *testing.T) {
	report := func(state core.JobState) func(*replica, core.JobID) {
		return func(r *replica, id core.JobID) {
			one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: state, EndedAt: r.now, Ran: time.Hour}}})
		}
	}
	losesSecondNode := func(state core.JobState) func(*replica, core.JobID) {
		return func(r *replica, id core.JobID) {
			r.markDown("n0")
			report(state)(r, id)
		}
	}
	cancelled := func(r *replica, id core.JobID) {
		must(r.cancel(whole(id)))
		report(core.JobCancelled)(r, id)
	}
	for name, test := range map[string]struct {
		after  time.Duration
		end    func(*replica, core.JobID)
		isFree bool
	}{
		"its node has booted meanwhile": {end: report(core.JobNodeFail), isFree: true},
		"its second node is lost":       {end: losesSecondNode(core.JobCancelled), isFree: true},
		"and is marked down late":       {after: time.Hour, end: losesSecondNode(core.JobCancelled), isFree: true},
		"it succeeds without that node": {end: losesSecondNode(core.JobCompleted)},
		"its first node goes down":      {end: func(r *replica, _ core.JobID) { r.markDown("n1") }, isFree: true},
		"while the nodes return":        {after: 4 * time.Minute, end: report(core.JobNodeFail), isFree: true},
		"it fails by itself":            {end: report(core.JobFailed)},
		"its owner cancels it":          {end: cancelled},
		"its node fails later":          {after: time.Hour, end: report(core.JobNodeFail)},
	} {
		lost := billedSite(t)
		id := lost.submit(job(func(spec *core.JobSpec) { spec.Nodes, spec.Tasks, spec.TimeLimit = 2, 2, core.Unlimited }))[0]
		lost.mustStart(id, "n1", "n0")
		savedAt := lost.View().Time()
		r, _ := lost.rebuildNow(snapshot(t, lost.Store))
		r.accepted(core.RegisterNode{Name: "n1", Agent: "b", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
		r.now = r.now.Add(test.after)
		test.end(r, id)
		want(t, name, r.View().Job(id).EndedAt.Equal(savedAt), test.isFree)
		want(t, name+": the bill", slices.Max(append(slices.Collect(maps.Values(r.costs())), 0)) <= 2, test.isFree)
	}
}

func TestNodeFailureOfALaterAttemptHasItsOwnTime(t *testing.T) {
	lost := billedSite(t)
	id := lost.submit(job())[0]
	r, _ := lost.rebuildNow(snapshot(t, lost.Store))
	r.markDown("n0")
	r.accepted(core.RegisterNode{Name: "n1", Agent: "b", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
	r.mustStart(id, "n1")
	r.now = r.now.Add(time.Minute)
	attempt := r.View().Job(id).Attempt
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: attempt, State: core.JobNodeFail, EndedAt: r.now, Ran: time.Minute}}})
	want(t, "records", r.outcomes(), []string{"1 NODE_FAIL false 1m0s"})
}

// A replica of 0.6.0 must get the same state from the same log.
func TestRebuildAtTheOlderLevelIsUnchanged(t *testing.T) {
	lost := billedSite(t)
	lost.accepted(table("due"))
	due := lost.now.Truncate(time.Second).Add(time.Minute)
	one[core.Controlled](lost, core.UpdateJobs{JobSelection: core.SelectionOf(lost.View().Job(1)), Changes: core.JobChanges{Begin: &due}, By: "ann"})
	ran := lost.mustStart(lost.submit(job(func(spec *core.JobSpec) { spec.TimeLimit = core.Unlimited }))[0], "n1")
	once := lost.submit(job(startsOnce))[0]
	r := lost.rebuild(snapshot(t, lost.Store), nil)
	want(t, "the time of the rebuild", r.View().Rebuild().At, time.Time{})
	want(t, "the entry's time", r.View().Job(1).Spec.On().Begin, due)

	r.markDown("n0")
	r.accepted(core.RegisterNode{Name: "n1", Agent: "b", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
	want(t, "starts", len(r.plan(core.Start{Job: once, Nodes: []string{"n1"}}).Started), 1)
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{Job: ran, Attempt: 1, State: core.JobNodeFail, EndedAt: r.now, Ran: time.Hour}}})
	want(t, "records", r.outcomes(), []string{"2 NODE_FAIL false 1h0m0s"})

	lost.markDown("n0")
	lost.markDown("n1")
	want(t, "the wait without nodes", lost.rebuild(snapshot(t, lost.Store), nil).View().Job(once).Paused().Backoff.Until, time.Time{})
	newer, _ := lost.rebuildNow(snapshot(t, lost.Store))
	want(t, "the newer level waits", newer.View().Job(once).Paused().Backoff.Until.After(newer.now), true)
}

func TestLongListOfLackingFilesIsShortened(t *testing.T) {
	r := atLevel(feature.RebuildRecords, newReplica(t))
	r.accepted(core.RecordBackup{Host: "ctl-1", Lacks: strings.Repeat("/etc/file ", 10_000), Unscheduled: true})
	lacks := r.View().state.Backup.Lacks
	want(t, "is shortened", len(lacks) > 0 && len(lacks) <= db.MaxMessageBytes, true)
}

func TestRebuildKeepsTheReusableTokensOfComputeNodes(t *testing.T) {
	lost := billedSite(t)
	lost.bill(func(s *core.ClusterSpec) { s.Rights.LoginNodes = "login1" })
	for id, token := range map[string]core.Token{
		"nodes":  {Hosts: "n[1-4]", Reusable: true},
		"login":  {Hosts: "login1", Reusable: true},
		"both":   {Hosts: "n1,login1", Reusable: true},
		"single": {Hosts: "n[1-4]"},
	} {
		token.ID, token.Hash, token.Role, token.Name = id, "hash of "+id, core.TokenAgent, token.Hosts
		token.ExpiresAt = lost.now.Add(48 * time.Hour)
		lost.accepted(core.CreateToken{Token: token})
	}
	r, restored := lost.rebuildNow(snapshot(t, lost.Store))
	want(t, "kept", restored.KeptTokens, "both n1\nnodes n[1-4]")
	want(t, "dropped", restored.TokensDropped, 2)
	want(t, "the name of a narrowed one", r.View().Token("both").Name, "n1")
	want(t, "valid", []bool{r.View().Token("nodes") != nil, r.View().Token("login") != nil}, []bool{true, false})
}

func TestRestoreRunsNoEntryTwiceForOneDueTime(t *testing.T) {
	r := cronSite(t, feature.RebuildRecords)
	r.accepted(table("ran running waits later"))
	due, tomorrow := r.now.Add(time.Minute).Truncate(time.Second), r.now.Add(24*time.Hour).Truncate(time.Second)
	setBegin := func(id core.JobID, at time.Time) {
		one[core.Controlled](r, core.UpdateJobs{JobSelection: core.SelectionOf(r.View().Job(id)), Changes: core.JobChanges{Begin: &at}, By: "ann"})
	}
	for id, at := range []time.Time{due, due, due, tomorrow} {
		setBegin(core.JobID(id+1), at)
	}
	saved := snapshot(t, r.Store)
	r.now = due.Add(time.Minute)
	r.requeue(r.mustStart(1, "n1"))
	r.report(1, core.JobCancelled)
	setBegin(1, tomorrow)
	r.mustStart(2, "n1")
	begins := func(r *replica) (all []time.Time) {
		for id := range core.JobID(4) {
			all = append(all, r.View().Job(id+1).Spec.On().Begin)
		}
		return all
	}

	undecided := core.UndecidedBegin()
	rebuilt, _ := r.rebuildNow(saved)
	want(t, "after a rebuild", begins(rebuilt), []time.Time{undecided, undecided, undecided, tomorrow})
	want(t, "asked", rebuilt.askedForTimes(), []core.JobID{1, 2, 3})
	want(t, "the reason", rebuilt.View().Job(1).Reason, core.ReasonBeginTime)
	r.restoreState(saved, false)
	want(t, "after a restore", begins(r), []time.Time{tomorrow, undecided, due, tomorrow})
	checkInvariants(t, r.View())
}

func TestRebuildTellsAJobWhereItsEndedAttemptRan(t *testing.T) {
	lost := billedSite(t)
	id, elements := lost.submit(job(requeueable))[0], lost.submit(job(requeueable, array(t, "1-3")))[0]
	saved := snapshot(t, lost.Store)
	lost.now = lost.now.Add(time.Minute)
	var records []*core.Job
	for _, pending := range []core.JobID{id, elements} {
		started := lost.mustStart(pending, "n1")
		records = append(records, EndedByRebuild(lost.View().Job(started)))
	}

	r, _ := lost.rebuildNow(saved)
	r.recoverJobs(records)
	want(t, "the job", r.View().Job(id).Paused().EarlierNodes, "n1")
	want(t, "the elements that never ran", r.View().Job(elements).Paused().EarlierNodes, "")
}

func TestEntryIsNotDelayedByARestoreOnceItsJobHasStarted(t *testing.T) {
	r := cronSite(t, feature.RebuildRecords)
	r.accepted(table("running"))
	due := r.now.Add(time.Minute).Truncate(time.Second)
	one[core.Controlled](r, core.UpdateJobs{JobSelection: core.SelectionOf(r.View().Job(1)), Changes: core.JobChanges{Begin: &due}, By: "ann"})
	r.now = due.Add(time.Minute)
	r.mustStart(1, "n1")
	rebuilt, _ := r.rebuildNow(snapshot(t, r.Store))
	want(t, "its state", rebuilt.View().Job(1).State, core.JobRunning)
	want(t, "its time", rebuilt.View().Job(1).Spec.On().Begin, due)
}

func TestCountOfRestartsIsCarriedOnlyOnce(t *testing.T) {
	lost := billedSite(t)
	id := lost.submit(job(requeueable))[0]
	r, _ := lost.rebuildNow(snapshot(t, lost.Store))
	r.markDown("n0")
	r.accepted(core.RegisterNode{Name: "n1", Agent: "b", BootID: "2/s", Capacity: core.Resources{CPUs: 99}})
	for restarts := range uint32(4) {
		r.now = r.now.Add(time.Hour)
		r.mustStart(id, "n1")
		want(t, "restarts", r.View().Job(id).Restarts(), restarts)
		r.requeue(id)
		report := core.JobReport{Job: id, Attempt: r.View().Job(id).Attempt, State: core.JobCancelled}
		one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{report}})
	}
}

func TestRecalledSuspensionCorrectsTheRunTimeAndTheBill(t *testing.T) {
	for _, isSuspendedAtTheSave := range []bool{false, true} {
		lost := billedSite(t)
		id := lost.mustStart(lost.submit(job(cpus(1)))[0], "n1")
		lost.now = lost.now.Add(time.Minute)
		if isSuspendedAtTheSave {
			lost.suspend(id)
		}
		r, _ := lost.rebuildNow(snapshot(t, lost.Store))
		r.accepted(core.RecoverJobs{Suspensions: []core.RecalledSuspension{
			{Job: id, Attempt: 1, Total: 20 * time.Minute},
			{Job: id, Attempt: 2, Total: time.Minute},
			{Job: id + 1, Attempt: 1, Total: time.Minute},
		}})
		checkInvariants(t, r.View())
		got := r.View().Job(id)
		ran := r.now.Sub(got.StartedAt) - 20*time.Minute
		want(t, "state", got.State, core.JobRunning)
		want(t, "run time", got.Ran(r.now), ran)
		want(t, "bill", slices.Collect(maps.Values(r.costs())), []uint64{uint64(ran.Round(time.Second).Seconds())})
	}
}

func TestRunInAnAccountThatTheBackupLacksIsBilledToThatAccount(t *testing.T) {
	lost := billedSite(t)
	lost.bill(func(spec *core.ClusterSpec) { spec.Accounts = []core.Account{{Name: "saved"}} })
	saved := snapshot(t, lost.Store)
	lost.now = lost.now.Add(time.Minute)
	id := lost.mustStart(lost.submit(job(func(spec *core.JobSpec) { spec.Account = "saved" }))[0], "n1")
	lost.now = lost.now.Add(time.Minute)
	lost.report(id, core.JobCompleted)
	record, spec := *lost.View().Job(id), *lost.View().Job(id).Spec
	spec.Account, record.Spec = "later", &spec

	r, _ := lost.rebuildNow(saved)
	r.recoverJobs([]*core.Job{&record})
	want(t, "payers", slices.Collect(maps.Keys(r.costs())), []cluster.Payer{{Account: "later", User: spec.User}})
}

func TestJobThatWasSuspendedAtTheSaveIsBilledUntilThenIfItsNodeIsLost(t *testing.T) {
	lost := billedSite(t)
	id := lost.mustStart(lost.submit(job(cpus(1)))[0], "n1")
	other := lost.submit(job(cpus(99)))[0]
	lost.now = lost.now.Add(time.Minute)
	lost.suspend(id)
	lost.mustStart(other, "n1")
	want(t, "resume", lost.code(core.ResumeJobs{JobSelection: selected(id), By: "ada"}), "")

	r, _ := lost.rebuildNow(snapshot(t, lost.Store))
	savedAt := r.View().Rebuild().SavedAt
	for _, ended := range []core.JobID{other, id} {
		r.code(core.ReportJobs{Reports: []core.JobReport{{Job: ended, Attempt: 1, State: core.JobNodeFail, EndedAt: savedAt}}})
	}
	for _, attempt := range r.endedAttempts() {
		if attempt.ID == id {
			want(t, "minutes", attempt.Elapsed(attempt.EndedAt).Round(time.Minute), time.Minute)
		}
	}
}
