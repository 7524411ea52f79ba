package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// run is one size in progress.
type run struct {
	*cluster
	ledger  *ledger
	fleet   *fleet
	load    *load
	monitor *monitor
	result  result
}

// soak runs one size. The controllers and agents end with the process.
func soak(o options) (*result, error) {
	// The deadline only bounds a run that hangs.
	planned := o.Duration + time.Duration(o.Trials)*o.Trial
	ctx, cancel := context.WithTimeout(context.Background(), planned+20*time.Minute+time.Duration(o.Jobs)*5*time.Millisecond)
	defer cancel()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	c, err := startCluster(o, abort)
	if err != nil {
		return nil, err
	}
	r := &run{cluster: c, ledger: newLedger(newWorkload(o)), monitor: &monitor{cluster: c}, result: result{Options: o}}
	if r.load, err = r.newLoad(o.Turnover); err != nil {
		return nil, err
	}
	go r.monitor.run(ctx)
	watching, stopWatching := context.WithCancel(ctx)
	defer stopWatching()
	var watcher sync.WaitGroup
	watcher.Go(func() { r.result.SnapshotBytes, r.result.SnapshotSeconds = watchSnapshots(watching, c) })
	for _, phase := range []func(context.Context) error{r.connect, r.fill, r.steady, r.search, r.verify} {
		if err := phase(ctx); err != nil || ctx.Err() != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
	}
	stopWatching()
	watcher.Wait()
	return &r.result, nil
}

func (r *run) connect(ctx context.Context) (err error) {
	if err := await(ctx, "the controllers", func() bool {
		return !slices.ContainsFunc(r.members[:], func(m *controller) bool { return !m.ready() })
	}); err != nil {
		return err
	}
	progress("connecting %d agents", r.Nodes)
	if r.fleet, err = startFleet(ctx, r.cluster, r.ledger); err != nil {
		return err
	}
	return r.fleet.await(ctx, r.Nodes)
}

func (r *run) fill(ctx context.Context) error {
	leader, err := r.leader(ctx)
	if err != nil {
		return err
	}
	progress("submitting %d jobs", r.Jobs)
	began := time.Now()
	if err := r.load.fill(ctx, r.load.clients[leader]); err != nil {
		return fmt.Errorf("fill the queue: %w", err)
	}
	r.result.FillSeconds = time.Since(began).Seconds()
	if err := r.daemons.Site.AwaitPolicies(); err != nil {
		return err
	}
	// Agents spread their standby connections over 5 ms for each node.
	sleep(ctx, 5*time.Second+time.Duration(r.Nodes)*6*time.Millisecond-time.Since(began))
	return await(ctx, "the first job to start", func() (started bool) {
		r.ledger.locked(func() { started = len(r.ledger.running) > 0 })
		return started
	})
}

// steady runs the load. Its first quarter ends with the kill, the second is for the recovery, and the last two are
// for measuring CPU and memory. A slow recovery makes the run longer.
func (r *run) steady(ctx context.Context) error {
	progress("steady load for %v", r.Duration)
	_, stop := r.load.start(ctx)
	defer stop()
	began, quarter, stolen := time.Now(), r.Duration/4, stolenSeconds()
	sleep(ctx, quarter)
	if err := r.failover(ctx); err != nil || r.FailoverOnly {
		return err
	}
	sleep(ctx, time.Until(began.Add(2*quarter)))
	leader, err := r.leader(ctx)
	if err != nil {
		return err
	}
	first, before := r.monitor.sample(), r.members[leader].metrics()
	r.keepProfile(r.members[leader], "steady", fmt.Sprint("profile?seconds=", min(30, 1+int(quarter.Seconds()))))
	sleep(ctx, time.Until(first.at.Add(2*quarter)))
	r.measure(leader, first, before)
	r.result.StolenSeconds = stolenSeconds() - stolen
	r.keepProfile(r.members[leader], "heap", "heap")
	return nil
}

// failover kills the leader, waits for the cluster to recover, and restarts that controller.
func (r *run) failover(ctx context.Context) error {
	leader, err := r.leader(ctx)
	if err != nil {
		return err
	}
	victim := r.members[leader]
	progress("killing the leader, %s", victim.name)
	now := r.monitor.sample().at
	for i, m := range r.members {
		if m != victim {
			r.result.StandbyMemory += r.monitor.meanMemory(i, now.Add(-r.Duration/8), now) / (controllers - 1)
			go r.keepProfile(m, "failover-"+m.name, "profile?seconds=3")
		}
	}
	if err := victim.kill(); err != nil {
		return err
	}
	killed := time.Now()
	r.ledger.locked(func() { r.ledger.killed = killed })
	resumed := func() bool {
		r.ledger.locked(func() { r.result.ResumeSeconds = r.ledger.resumed.Seconds() })
		return r.result.ResumeSeconds > 0
	}
	noticed := func() bool { return r.fleet.sessions[r.addresses()[leader]].Load() < int64(r.Nodes) }
	if err := cmp.Or(await(ctx, "the agents to disconnect", noticed), r.fleet.await(ctx, r.Nodes)); err != nil {
		return err
	}
	r.result.ReconnectSeconds = time.Since(killed).Seconds()
	if err := await(ctx, "scheduling to resume", resumed); err != nil || r.FailoverOnly {
		return err
	}
	progress("scheduling resumed after %.1f s, all agents after %.1f s; restarting %s", r.result.ResumeSeconds, r.result.ReconnectSeconds, victim.name)
	restarted := time.Now()
	if err := r.start(leader); err != nil {
		return err
	}
	go r.profileRestart(ctx, victim)
	err = await(ctx, victim.name+" to be ready", victim.ready)
	r.result.RestartSeconds = time.Since(restarted).Seconds()
	return err
}

// measure computes the costs since the first sample, when the leader had the metrics in before.
func (r *run) measure(leader int, first sample, before map[string]float64) {
	last, after, out := r.monitor.sample(), r.members[leader].metrics(), &r.result
	period := last.at.Sub(first.at)
	middle := first.at.Add(period / 2)
	out.MemoryGrowth = -1
	for i := range controllers {
		cpu, memory := (last.of[i].CPU-first.of[i].CPU)/period.Seconds(), r.monitor.meanMemory(i, middle, last.at)
		if i == leader {
			out.LeaderCPU, out.LeaderMemory = cpu, memory
		} else {
			out.FollowerCPU, out.FollowerMemory = max(out.FollowerCPU, cpu), max(out.FollowerMemory, memory)
		}
		out.MemoryGrowth = max(out.MemoryGrowth, memory/max(1, r.monitor.meanMemory(i, first.at, middle))-1)
	}
	rise := func(metric string) float64 { return after[metric] - before[metric] }
	out.Starts = rise("rowel_scheduler_jobs_started_total") / period.Seconds()
	out.CycleSeconds = (rise(`rowel_scheduler_seconds_total{phase="picture"}`) + rise(`rowel_scheduler_seconds_total{phase="policy"}`)) /
		max(1, rise("rowel_scheduler_cycles_total"))
	out.PeakRSS, out.Disk = last.peakRSS, last.peakDisk
}

// verify compares the controllers' records with the ledger once the load has stopped.
func (r *run) verify(ctx context.Context) error {
	l, out := r.ledger, &r.result
	var unfinished int
	var finished []core.JobID
	var killed time.Time
	if err := await(ctx, "all job ends to be acknowledged", func() (done bool) {
		l.locked(func() {
			unfinished, finished, killed, done = len(l.all)-len(l.finished), l.finished, l.killed, l.reporting == 0
			out.Running = len(l.running)
		})
		return done
	}); err != nil {
		return err
	}
	if err := r.verifyHistory(ctx, finished); err != nil {
		return err
	}
	leader, err := r.leader(ctx)
	if err != nil {
		return err
	}
	queued := 0
	for name, value := range r.members[leader].metrics() {
		if strings.HasPrefix(name, "rowel_queue_jobs{") {
			queued += int(value)
		}
	}
	if queued != unfinished {
		l.fault("the leader has %d unfinished jobs instead of %d", queued, unfinished)
	}
	for _, m := range r.members {
		out.NodesDown += strings.Count(m.log(), "node is down")
		out.Elections += strings.Count(m.log(), "entering leader state")
	}
	out.Faults = int(l.faults.Load())
	out.Finished = len(finished)
	out.Submit, out.Job = r.load.submit.summary(killed), r.load.job.summary(killed)
	r.keep("submit.tsv", r.load.submit.table)
	out.NodeList, out.UserList = r.load.nodes.summary(killed), r.load.user.summary(killed)
	return nil
}

// verifyHistory checks that the accounting has every job that an agent ended, as completed.
func (r *run) verifyHistory(ctx context.Context, finished []core.JobID) error {
	for ids := range slices.Chunk(finished, 500) {
		jobs, _, err := r.load.clients[0].History(ctx, client.HistoryFilter{IDs: ids, States: []core.JobState{core.JobCompleted}})
		if err != nil {
			return fmt.Errorf("read the history: %w", err)
		}
		if len(jobs) != len(ids) {
			r.ledger.fault("the history has %d of %d completed jobs", len(jobs), len(ids))
		}
	}
	return nil
}
