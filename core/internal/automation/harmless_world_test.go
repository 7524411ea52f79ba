package automation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testguest"
)

// findings has what each shipped check says about a node with its symptom, and about one without.
type findings map[string]map[bool]plugin.Finding

// askShippedChecks calls the modules once for each case.
func askShippedChecks(t *testing.T) findings {
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	const memoryError = "[ 9.1] EDAC MC2: 1 UE memory read error on DIMM_A1 (channel:0 slot:0)\n"
	symptoms := map[string]abi.CheckRequest{
		"disk":    {Facts: abi.Facts{Filesystems: []abi.Filesystem{{Path: "/scratch", SizeMiB: 100, FreeMiB: 3}}}},
		"load":    {Facts: abi.Facts{CPUs: 4, Load5: 90}},
		"kernel":  {Commands: []abi.CommandResult{{Name: "probe", Stdout: memoryError}}},
		"command": {Commands: []abi.CommandResult{{Name: "probe", ExitCode: 1}}},
	}
	all := findings{}
	for name, symptom := range symptoms {
		p, err := host.Load(t.Context(), name, testguest.Module(t, "plugins/check/"+name), plugin.Limits{Deadline: time.Minute})
		if err == nil {
			err = p.Configure(t.Context(), plugin.Settings{})
		}
		if err != nil {
			t.Fatal(err)
		}
		all[name] = map[bool]plugin.Finding{}
		for hasIt, request := range map[bool]abi.CheckRequest{true: symptom, false: {}} {
			request.Data = abi.NewData(abi.State{})
			found, err := p.Check(t.Context(), &request)
			if err != nil || (found.Standing == plugin.StandingUnfit) != hasIt {
				t.Fatalf("%s says %+v, %v", name, found, err)
			}
			all[name][hasIt] = found
		}
		_ = p.Close(context.WithoutCancel(t.Context()))
	}
	return all
}

// What a job does once one of its tasks has failed.
const (
	exits = iota
	hangs
	carriesOn
)

// behaviour is what a job does in each attempt. Its times count from the attempt's start.
type behaviour struct {
	run      time.Duration
	reaction int
	bugAt    time.Duration // 0: it has no bug
	causes   string        // a check that its nodes fail while it runs; empty: none
	causesAt time.Duration
}

type attemptKey struct {
	job     core.JobID
	attempt uint32
}

// world stands in for the nodes of a site, with their agents and the leader's record of their checks.
type world struct {
	*site
	rng       *rand.Rand
	findings  findings
	checkTime time.Duration

	jobs     map[core.JobID]behaviour
	faulty   map[string]bool // false after their reboot
	inOutage bool

	reports   map[string]map[string]core.CheckReport // by node and check
	nextRun   map[string]time.Time
	failed    map[attemptKey]bool
	rebooted  map[string]bool
	unsoundIn map[attemptKey]bool // a node of the attempt was broken, or tripped by a job
}

const tick = 5 * time.Second

var checkNames = []string{"command", "disk", "kernel", "load"}

func (w *world) hasSymptom(node, check string) bool {
	if (check == "kernel" && w.faulty[node]) || (check == "command" && w.inOutage) {
		return true
	}
	return w.isCausedOn(node, check)
}

func (w *world) isCausedOn(node, check string) bool {
	for job := range w.store.View().JobsOn(node) {
		b := w.jobs[job.ID]
		if job.State == core.JobRunning && b.causes == check && w.now.Sub(job.StartedAt) >= b.causesAt {
			return true
		}
	}
	return false
}

// runChecks runs each check of a node once, and applies the verdicts that count.
func (w *world) runChecks(node string) {
	for _, check := range checkNames {
		report := w.findings[check][w.hasSymptom(node, check)].Report(&core.Activation{PluginRef: core.PluginRef{Name: check}}, w.now)
		report.CountFrom(w.reports[node][check])
		w.reports[node][check] = report
		objects := w.node(node).Objection(check) != nil
		if report.InARow >= 3 && objects != (report.Verdict == core.VerdictUnfit) {
			verdict := core.Judgement{Node: node, Check: check, Verdict: report.Verdict, Reason: report.Reason, Closed: report.Closed}
			w.must(core.JudgeNodes{Judgements: []core.Judgement{verdict}})
		}
	}
}

func (w *world) FailedRuns(node string) (failed []core.CheckReport) {
	for _, check := range checkNames {
		if report := w.reports[node][check]; report.Verdict == core.VerdictUnfit {
			failed = append(failed, report)
		}
	}
	return failed
}

func (w *world) FailingChecks(node string) (checks []string) {
	for _, report := range w.FailedRuns(node) {
		checks = append(checks, report.Check)
	}
	return checks
}

func (*world) Suspended(*state.View) map[string]bool { return nil }

// finishDueCalls answers checks after checkTime or at their deadline, and reboots nodes.
func (w *world) finishDueCalls() {
	for _, call := range slices.Collect(w.store.View().CommandCalls()) {
		outcome, age := core.CommandOutcome{ID: call.ID}, w.now.Sub(call.At)
		nodes, _ := core.ExpandHosts(call.Nodes)
		switch {
		case call.Command == core.RebootCommand:
			w.rebooted[call.Nodes] = true
			if w.faulty[call.Nodes] {
				w.faulty[call.Nodes] = false
			}
			w.boot(call.Nodes)
		case call.Command == core.CheckCommand && age >= w.checkTime:
			faults := w.confirm(nodes)
			outcome = CheckOutcome(w.store.View(), call, faults, nil)
		case call.Command == core.CheckCommand && age >= call.Wait:
			outcome = CheckOutcome(w.store.View(), call, nil, nodes)
		case age < call.Wait:
			continue
		}
		w.must(core.FinishCalls{Outcomes: []core.CommandOutcome{outcome}})
	}
}

func (w *world) confirm(nodes []string) (faults []core.NodeFault) {
	for _, node := range nodes {
		for range 3 {
			w.runChecks(node)
		}
		for _, report := range w.FailedRuns(node) {
			faults = append(faults, core.NodeFault{Node: node, Cause: report.Check, Reason: report.Reason, Closed: report.Closed})
		}
	}
	return faults
}

// advance does what a job's processes do in one tick.
func (w *world) advance(job *core.Job) {
	key, b, ran := attemptKey{job: job.ID, attempt: job.Attempt}, w.jobs[job.ID], w.now.Sub(job.StartedAt)
	end := func(result core.JobState) {
		failure := job.Failed()
		w.must(core.ReportJobs{Reports: []core.JobReport{{Job: job.ID, Attempt: job.Attempt, State: result, Failure: &failure}}})
	}
	nodes, victim := job.NodeNames(), ""
	for _, node := range nodes {
		w.unsoundIn[key] = w.unsoundIn[key] || w.faulty[node] || w.isCausedOn(node, "command")
		if w.faulty[node] {
			victim = node
		}
	}
	if victim == "" && b.bugAt > 0 && ran >= b.bugAt {
		victim = nodes[w.rng.IntN(len(nodes))]
	}
	switch {
	case job.EndHeld():
	case job.State == core.JobCompleting:
		end(core.JobCancelled)
	case w.failed[key] && b.reaction == exits:
		end(core.JobFailed)
	case ran >= job.Spec.TimeLimit:
		end(core.JobTimeout)
	case w.failed[key] && b.reaction == hangs:
	case ran >= b.run:
		end(core.JobCompleted)
	case victim != "" && !w.failed[key]:
		w.failed[key] = true
		failure := &core.Failure{First: core.TaskFailure{Node: victim, ExitCode: 1, At: w.now}}
		w.must(core.ReportFailures{Attempts: []core.FailingAttempt{{Job: job.ID, Attempt: job.Attempt, Failure: failure}}})
	}
}

func (w *world) step() {
	w.pass(tick)
	for _, job := range slices.Collect(w.store.View().Allocated()) {
		w.advance(job)
	}
	for i := range len(w.reports) {
		if node := fmt.Sprint("n", i); !w.now.Before(w.nextRun[node]) {
			w.nextRun[node] = w.now.Add(time.Minute)
			w.runChecks(node)
		}
	}
	w.pass(0)
	w.finishDueCalls()
}
