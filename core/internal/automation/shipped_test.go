package automation

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

func (s *site) judge(node string, verdict core.Verdict) {
	s.must(core.JudgeNodes{Judgements: []core.Judgement{{Node: node, Check: "gpu", Verdict: verdict, Reason: "Xid 79"}}})
	for range 3 {
		s.pass(time.Second)
	}
}

func (s *site) wantsDrain(node, reason string) {
	s.t.Helper()
	if n := s.node(node); n.Drain != (reason != "") || !strings.Contains(n.DrainReason, reason) {
		s.t.Fatalf("node %s is drained for %q, want %q", node, n.DrainReason, reason)
	}
}

func TestHealRepairsANodeAndRestartsItsJobFirst(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4)
	s.activate(core.PluginCheck, "gpu")
	s.shipped("heal", `{"test_command": "burn", "settle_seconds": 0}`, "action:reboot", "node-command:burn")
	early := s.submit(1, func(spec *core.JobSpec) { spec.Hold, spec.TimeLimit = true, time.Minute })
	large, other := s.submit(3), s.submit(1)
	s.pass(0)
	s.must(core.ReleaseJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: early}}}, By: "root"})
	bad := s.job(large).Placements[0].Node
	s.judge(bad, core.VerdictUnfit)
	s.wants(large, core.JobCompleting)
	s.wantCalls("")
	s.end(large, core.JobCancelled)
	s.failover()
	s.pass(time.Second)
	s.wants(early, core.JobPending) // although it is older, and would end in time
	s.wantCalls("", "reboot "+bad)
	s.end(other, core.JobCompleted)
	s.pass(time.Second)
	if s.wants(large, core.JobRunning); s.job(large).Priority != core.BasePriority {
		t.Errorf("the job keeps the priority %d", s.job(large).Priority)
	}

	s.boot(bad)
	s.pass(time.Minute)
	s.wantsDrain(bad, "being repaired")
	s.judge(bad, core.VerdictFit)
	s.wantCalls("", "burn "+bad)
	s.pass(time.Second)
	s.wantsDrain(bad, "")

	s.judge(bad, core.VerdictUnfit)
	s.judge(bad, core.VerdictFit)
	s.wantsDrain(bad, "failed again")
	s.wantCalls("")
}

func TestHealKeepsANodeOutAfterAFailedReboot(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4)
	s.activate(core.PluginCheck, "gpu")
	s.shipped("heal", `{"settle_seconds": 0}`, "action:reboot")
	s.judge("n1", core.VerdictUnfit)
	s.wantCalls("undefined command reboot", "reboot n1")
	s.judge("n1", core.VerdictFit)
	s.pass(time.Hour)
	s.wantsDrain("n1", "reboot failed")
	if !strings.Contains(s.warning("heal"), "undefined command reboot") {
		t.Errorf("the warning is %q", s.warning("heal"))
	}
	s.must(core.DrainNode{Name: "n1"})
	s.pass(time.Second)
	if s.warning("heal") != "" {
		t.Errorf("the warning stays: %q", s.warning("heal"))
	}
}

func TestHealPutsAJobFirstAfterANodeFailure(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2)
	s.shipped("heal", `{}`, "action:reboot")
	large := s.submit(2, func(spec *core.JobSpec) { spec.Requeue = true })
	s.pass(0)
	s.boot("n2")
	s.submit(1)
	s.pass(0)
	small := s.submit(1, func(spec *core.JobSpec) { spec.TimeLimit = time.Minute })
	s.must(core.MarkNodes{Marks: []core.NodeMark{{Name: "n0", Down: true}}})
	if _, err := s.scheduler.Cycle(t.Context()); err != nil { // before heal has seen it
		t.Fatal(err)
	}
	s.pass(time.Second)
	s.pass(20 * time.Minute)
	s.wants(large, core.JobPending)
	s.wants(small, core.JobPending)
	s.pass(11 * time.Minute)
	s.wants(small, core.JobRunning)
}

func TestPowerFollowsTheQueue(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2)
	s.specify(func(spec *core.ClusterSpec) {
		spec.Nodes = []core.NodeSpec{{Nodes: "c[0-1]", Cloud: core.CloudNode{CPUs: 4, MemoryMiB: 1000}}}
	})
	s.shipped("power", `{"exclude_nodes": ["n0"], "resume_seconds": 300}`)
	first := s.submit(1)
	s.pass(0)
	s.wants(first, core.JobRunning) // on a node that is up
	s.end(first, core.JobCompleted)
	s.pass(0)
	s.pass(9 * time.Minute)
	s.wantCalls("")
	s.pass(time.Minute)
	s.wantCalls("", "suspend n1")

	wide, late := s.submit(2), s.submit(4, func(spec *core.JobSpec) { spec.Nice = 1 })
	s.pass(time.Second)
	s.wantCalls("", "resume c0")
	if s.job(wide).Reason != core.ReasonPowerUp {
		t.Errorf("the job waits for %s", s.job(wide).Reason)
	}
	s.failover()
	s.pass(time.Minute)
	s.wantCalls("")
	s.pass(5 * time.Minute)
	s.wantsDrain("c0", "did not come up")
	s.wantCalls("", "suspend c0", "resume c1")
	s.boot("c1")
	s.pass(time.Second)
	s.wants(wide, core.JobRunning)
	s.wants(late, core.JobPending)

	s.specify(func(spec *core.ClusterSpec) { spec.Nodes = nil })
	if s.node("c0") != nil || s.node("c1") == nil {
		t.Error("only the node that has never registered should be gone")
	}
}

func TestPowerKeepsAWaitingJobsNodesUp(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.specify(func(spec *core.ClusterSpec) {
		spec.Nodes = []core.NodeSpec{{Nodes: "c[0-1]", Cloud: core.CloudNode{CPUs: 4, MemoryMiB: 1000}}}
	})
	s.shipped("power", `{"idle_seconds": 60}`)
	s.pass(0)
	s.pass(50 * time.Second)
	wide := s.submit(3)
	s.pass(0)
	s.wantCalls("", "resume c[0-1]")
	s.pass(time.Minute)
	s.boot("c0")
	s.pass(0)
	s.pass(8 * time.Minute)
	s.wantCalls("")
	s.boot("c1")
	s.pass(0)
	s.wants(wide, core.JobRunning)

	s.end(wide, core.JobCompleted)
	s.pass(0)
	s.pass(time.Minute)
	s.wantCalls("", "suspend c[0-1],n0")
}

func TestBudgetReservesAndSettles(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4)
	s.specify(func(spec *core.ClusterSpec) {
		spec.Accounts = []core.Account{{Name: "lab"}, {Name: "team", Parent: "lab"}}
	})
	s.shipped("budget", `{"accounts": {"lab": {"cpu_hours": 10}, "gone": {"gpu_hours": 1}}}`)
	s.pass(0)
	team := func(spec *core.JobSpec) { spec.Account = "team" }
	a, b, c, d := s.submit(1, team), s.submit(1, team), s.submit(1, team), s.submit(1, team)
	s.pass(time.Second)
	s.wants(b, core.JobRunning)
	if s.wants(c, core.JobPending); s.job(c).Reason != "AssocGrpCPUMinutesLimit" {
		t.Errorf("the job waits for %s", s.job(c).Reason)
	}
	s.pass(29 * time.Minute)
	s.end(a, core.JobCompleted) // gives back over 2 of its 4 hours
	s.failover()
	s.pass(0)
	s.wants(c, core.JobRunning)
	s.pass(time.Hour)
	s.end(b, core.JobTimeout)
	s.end(c, core.JobTimeout)
	s.pass(24 * time.Hour)
	s.wants(d, core.JobPending)
	s.pass(11 * time.Hour) // April
	s.wants(d, core.JobRunning)
}

func TestIdleWarnsAndThenCancels(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4)
	s.shipped("idle", `{"interval_seconds": 300, "warn_seconds": 600, "grace_seconds": 600}`)
	gpu := func(spec *core.JobSpec) { spec.Gres = "gpu:1" }
	asleep, busy, idleGPU, busyGPU := s.submit(1), s.submit(1), s.submit(1, gpu), s.submit(1, gpu)
	s.cpuTime, s.gpuUse = map[core.JobID]time.Duration{}, map[core.JobID]float64{idleGPU: 0, busyGPU: 90, busy: 0} // busy has no GPU
	for round := range 6 {
		s.cpuTime[busy], s.cpuTime[idleGPU] = time.Duration(round)*time.Minute, time.Duration(round)*time.Hour
		if s.pass(5 * time.Minute); round == 3 {
			s.wants(asleep, core.JobRunning)
			s.wantCalls("", core.MailCommand+" ", core.MailCommand+" ")
			s.failover()
		}
	}
	s.wants(asleep, core.JobCompleting)
	s.wants(busy, core.JobRunning)
	s.wants(busyGPU, core.JobRunning)
	if by := s.job(idleGPU).CancelledBy; by != "plugin:idle: its GPUs have been idle for 20 min" {
		t.Errorf("the job was cancelled by %q", by)
	}
}

func TestExportHandsOverEachFinishedJob(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.shipped("export", `{}`)
	const name = "\"a\" \\ <b> é\u2028"
	id := s.submit(1, func(spec *core.JobSpec) { spec.Name = name })
	s.pass(0)
	s.end(id, core.JobFailed)
	s.pass(0)
	s.failover()
	s.pass(time.Minute)
	calls := s.finishCalls("")
	var job abi.JobInfo
	if len(calls) != 1 || json.Unmarshal([]byte(calls[0].Stdin), &job) != nil || job.Name != name || job.State != "FAILED" || !calls[0].Retry {
		t.Errorf("calls %+v, job %+v", calls, job)
	}
}
