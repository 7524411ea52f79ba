package automation

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

func (s *site) lose(names ...string) {
	for _, name := range names {
		s.must(core.MarkNodes{Marks: []core.NodeMark{{Name: name, Down: true, Reason: "no heartbeat"}}})
	}
}

func (s *site) order(request core.PowerRequest, names ...string) {
	s.must(core.PowerNodes{Names: names, Request: request, Reason: "maintenance", By: "root"})
}

func (s *site) wantsPower(name string, want core.PowerState) {
	s.t.Helper()
	if node := s.node(name); node.Power.State != want {
		s.t.Fatalf("node %s is %q, want %q: %+v", name, node.Power.State, want, node)
	}
}

func (s *site) warning(slot string) string { return s.store.View().EventCursor(slot).Warning }

func requeueable(spec *core.JobSpec) { spec.Requeue = true }

func TestLostCloudNodeIsReplaced(t *testing.T) {
	t.Parallel()
	s := newSite(t, 0)
	s.cloud("c0")
	s.shipped("power", `{}`)
	m, job := s.machine(), s.submit(1, requeueable)
	for attempt := range uint32(3) {
		m.begins(time.Minute, "resume c0")
		m.exit(succeed)
		s.boot("c0")
		m.pass(time.Minute)
		s.wants(job, core.JobRunning)
		if s.job(job).Attempt != attempt+1 {
			t.Fatal("attempt", s.job(job).Attempt)
		}
		s.lose("c0")
		m.begins(time.Second, "suspend c0")
		m.exit(succeed)
	}
}

func TestCloudWithoutCapacityIsTriedAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t, 0)
	s.cloud("c0")
	s.shipped("power", `{}`)
	m := s.machine()
	s.submit(1)
	m.begins(0, "resume c0")
	m.exit(succeed)
	m.pass(0)
	m.begins(10*time.Minute, "suspend c0")
	m.exit(succeed)
	m.begins(time.Minute)
	if !strings.Contains(s.warning("power"), "did not come up") {
		t.Errorf("the warning is %q", s.warning("power"))
	}
	m.begins(9 * time.Minute)
	m.begins(time.Minute, "resume c0")
	m.pass(time.Second)
	if s.warning("power") != "" {
		t.Errorf("the warning %q remains", s.warning("power"))
	}
}

func TestDownAndDrainedNodesArePoweredDown(t *testing.T) {
	t.Parallel()
	for config, want := range map[string]string{
		`{"exclude_nodes": ["n[3-9]"]}`:                                "suspend n[0-2]",
		`{"exclude_nodes": ["n[3-9]"], "idle_on_suspend": true}`:       "suspend n[0-2]",
		`{"exclude_nodes": ["n[3-9]"], "exclude_states": ["down"]}`:    "suspend n1",
		`{"exclude_nodes": ["n[3-9]"], "exclude_states": ["drained"]}`: "suspend n[0,2]",
	} {
		s := newSite(t, 10)
		s.shipped("power", config)
		m := s.machine()
		s.lose("n0")
		s.must(core.DrainNode{Name: "n1", Drain: true, Reason: "fan", By: "root"})
		s.must(core.DrainNode{Name: "n2", Drain: true, Down: true, Reason: "disk", By: "root"})
		m.begins(0)
		m.begins(10*time.Minute, want)
		if kept := !strings.Contains(config, "idle_on_suspend"); s.node("n1").Drain != kept || s.node("n2").SetDown != kept {
			t.Errorf("%s: %+v and %+v", config, s.node("n1"), s.node("n2"))
		}
	}
}

func TestPowerLeavesNodesOnInASharedOutage(t *testing.T) {
	t.Parallel()
	s := newSite(t, 6)
	s.shipped("power", `{"exclude_nodes": ["n[3-5]"]}`)
	m := s.machine()
	s.lose("n0", "n1", "n2")
	m.begins(0)
	m.begins(time.Hour)
	if !strings.Contains(s.warning("power"), "n0, n1, n2") {
		t.Errorf("the warning is %q", s.warning("power"))
	}
}

func TestPowerTimersStartWithTheirCommands(t *testing.T) {
	t.Parallel()
	s := newSite(t, maxLocalRuns+1)
	s.shipped("power", `{"idle_seconds": -1, "suspend_seconds": 20}`)
	m := s.machine()
	for n := range maxLocalRuns {
		s.order(core.PowerDown, fmt.Sprint("n", n))
		m.begins(time.Second, fmt.Sprint("suspend n", n))
	}
	s.order(core.PowerDown, "n4")
	job := s.submit(1, func(spec *core.JobSpec) { spec.Terms = &core.Terms{NodeList: "n4"} })
	m.begins(time.Second)
	m.begins(time.Minute)
	s.wantsPower("n0", core.PoweringDown) // its command still runs
	m.exit(succeed)
	m.begins(0, "suspend n4")
	s.wantsPower("n0", core.PoweredDown)
	m.exit(succeed)
	m.begins(19 * time.Second)
	m.begins(time.Second, "resume n4")
	s.wants(job, core.JobPending)
}

func TestOperatorOrdersPower(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3)
	s.shipped("power", `{"idle_seconds": -1}`)
	m, jobs := s.machine(), []core.JobID{s.submit(1), s.submit(1), s.submit(1)}
	m.begins(0)
	waiting := s.submit(1, func(spec *core.JobSpec) { spec.Terms = &core.Terms{NodeList: "n0"} })
	s.order(core.PowerDown, "n0")
	s.order(core.PowerDownASAP, "n1")
	s.order(core.PowerDownForce, "n2")
	m.begins(time.Second, "suspend n2")
	s.wants(jobs[2], core.JobNodeFail)
	s.end(jobs[0], core.JobCompleted)
	s.end(jobs[1], core.JobCompleted)
	if _, err := s.scheduler.Cycle(t.Context()); err != nil { // before the automation has heard of it
		t.Fatal(err)
	}
	m.begins(time.Second, "suspend n[0-1]")
	s.wants(waiting, core.JobPending)
	s.must(core.CancelJobs{JobSelection: core.SelectionOf(s.job(waiting)), By: "ann"})

	s.must(core.DrainNode{Name: "n1"})
	s.order(core.PowerUp, "n2")
	m.begins(0)
	s.wantsPower("n1", core.PoweringDown) // until its command has ended
	m.exit(succeed)
	m.begins(time.Second)
	s.wantsPower("n1", core.PoweredDown)
	m.begins(time.Minute, "resume n2") // not n0, whose job is gone
	s.submit(1, func(spec *core.JobSpec) { spec.Terms = &core.Terms{NodeList: "n0"} })
	m.begins(time.Second, "resume n0")
	if s.node("n1").Drain || s.node("n2").Drain {
		t.Error("a node stays drained after it has been powered down on request")
	}
}

func TestPowerStatesCanBeLeftWithoutTheAutomation(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2)
	s.shipped("power", `{"idle_seconds": 0}`)
	s.pass(0)
	s.must(core.DeactivatePlugin{Name: "power", By: "root"})
	s.boot("n0")
	s.must(core.DrainNode{Name: "n1"})
	if !s.node("n0").Schedulable() || !s.node("n1").Down || s.node("n1").Power.State != "" {
		t.Errorf("after its agent's start: %+v; resumed: %+v", s.node("n0"), s.node("n1"))
	}
	_, err := s.Propose(t.Context(), core.PowerNodes{Names: []string{"n0"}, Request: core.PowerDown})
	if core.CodeOf(err) != "power_unmanaged" {
		t.Errorf("an order that nothing would carry out: %v", err)
	}
}

// Commands are slow, agents come and go, and an operator gives any order at any time.
func TestNoPowerCommandMeetsAJob(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := newSite(t, 6)
	s.shipped("power", `{"idle_seconds": 5, "suspend_seconds": 3, "resume_seconds": 20, "retry_seconds": 5}`)
	m, random, suspends := s.machine(), rand.New(rand.NewPCG(1, 2)), 0
	orders := []core.PowerRequest{core.PowerUp, core.PowerDown, core.PowerDownASAP, core.PowerDownForce}
	for step := range 1500 {
		name := fmt.Sprint("n", random.IntN(6))
		switch random.IntN(12) {
		case 0:
			s.order(orders[random.IntN(len(orders))], name)
		case 1, 2:
			s.must(core.DrainNode{Name: name})
		case 3, 4:
			s.boot(name)
		case 5:
			s.must(core.MarkNodes{Marks: []core.NodeMark{{Name: name, Down: random.IntN(4) == 0}}})
		case 6:
			s.submit(1 + random.Uint32N(2))
		case 7, 8:
			for job := range s.store.View().Allocated() {
				s.end(job.ID, core.JobCompleted)
			}
		case 9:
			_, _ = s.Propose(t.Context(), core.RebootNodes{Names: []string{name}, Reboot: core.Reboot{By: "root"}}) // refused unless it is on
		default:
			m.exit(func(call *core.CommandCall) int32 { return int32(call.ID[15]+byte(step))%3 - 1 })
		}
		m.pass(time.Second)
		for _, call := range m.active {
			names, _ := core.ExpandHosts(call.Nodes)
			for _, name := range names {
				if call.Command != "suspend" {
					continue
				}
				suspends++
				if s.node(name).Jobs > 0 {
					t.Fatalf("step %d: suspend runs for %+v", step, s.node(name))
				}
			}
		}
	}
	if suspends < 100 || s.store.View().Job(20) == nil || s.job(20).Attempt == 0 {
		t.Errorf("too little has happened: %d", suspends)
	}
}
