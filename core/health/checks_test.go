package health_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/health"
)

// check activates a check.
func (w *world) check(name string, routine core.Routine) {
	sha := strings.Repeat("0", 64)
	w.apply(core.BeginUpload{Upload: name, SHA256: sha, Packed: 1})
	w.apply(core.UploadPiece{Upload: name, Data: []byte("x")})
	w.apply(core.InstallPlugin{Upload: name, Plugin: core.Plugin{Name: name, Version: "1.0.0", Kind: core.PluginCheck, SHA256: sha, Size: 1}})
	w.apply(core.ActivatePlugin{Plugin: core.PluginRef{Name: name, Version: "1.0.0"}, Routine: routine})
}

// word is what the agent of a node says of the check that is active.
func (w *world) word(node, check string, verdict core.Verdict, inARow uint32) {
	known := w.store.View().Node(node)
	report := core.CheckReport{
		Check: check, Index: w.store.View().PluginSlot(core.PluginCheck, check).Active.Index, At: time.Now(), Verdict: verdict, InARow: inARow,
	}
	if verdict == core.VerdictUnfit {
		report.Reason = "/ is full"
	}
	if known.Claim.Check == check {
		report.Claim = known.Claim.Index
	}
	w.words[node] = []core.CheckReport{report}
	w.monitor.Heard(node, "agent-1", core.Vitals{Checks: w.words[node]})
	time.Sleep(200 * time.Millisecond)
	synctest.Wait()
}

func (w *world) state(node string) core.NodeState { return w.store.View().Node(node).State() }

func TestVerdictCountsOnceItIsRepeated(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.check("disk", core.Routine{FailAfter: 2, RecoverAfter: 3})
		w.run()
		steps := []struct {
			verdict core.Verdict
			inARow  uint32
			want    core.NodeState
		}{
			{core.VerdictFit, 9, core.NodeIdle},
			{core.VerdictUnfit, 1, core.NodeIdle},
			{core.VerdictUnfit, 2, core.NodeDrained},
			{core.VerdictUnfit, 3, core.NodeDrained},
			{"", 1, core.NodeDrained}, // it failed, and says that the node stays as it was
			{core.VerdictFit, 2, core.NodeDrained},
			{core.VerdictFit, 3, core.NodeIdle},
		}
		for _, step := range steps {
			if w.word("n1", "disk", step.verdict, step.inARow); w.state("n1") != step.want {
				t.Errorf("%s for the %d. time: the node is %s, want %s", step.verdict, step.inARow, w.state("n1"), step.want)
			}
			if failing := w.monitor.FailingChecks("n1"); (len(failing) == 1) != (step.verdict == core.VerdictUnfit) {
				t.Errorf("%s for the %d. time: the failing checks are %v", step.verdict, step.inARow, failing)
			}
		}
		if w.judged != 2 {
			t.Errorf("%d commands for two changes", w.judged)
		}
	}, "n1")
}

func TestNewLeaderKeepsWhatChecksHaveSaid(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.check("disk", core.Routine{})
		w.run()
		w.word("n1", "disk", core.VerdictUnfit, 3)
		w.monitor = health.New(health.Config{}, w.store.View, w, w.clock, hclog.NewNullLogger())
		w.run() // the old one hears nobody any more, and takes no node down within this test
		time.Sleep(30 * time.Second)
		w.word("n1", "disk", core.VerdictUnfit, 9)
		if w.state("n1") != core.NodeDrained || w.judged != 1 {
			t.Errorf("the node is %s after %d commands", w.state("n1"), w.judged)
		}
		w.word("n1", "disk", core.VerdictFit, 3) // as many as it takes, though this leader heard one
		if w.state("n1") != core.NodeIdle {
			t.Errorf("the node is %s once it is fit", w.state("n1"))
		}
	}, "n1")
}

func TestChecksTakeTurnsWithIdleNodes(t *testing.T) {
	nodes := []string{"n1", "n2", "n3", "n4", "n5"}
	bubble(t, func(t *testing.T, w *world) {
		w.check("burn", core.Routine{When: core.CheckIdle, FailAfter: 2, MaxUnavailable: 2})
		w.run()
		w.beat(5*time.Second, nodes...)
		asked := map[string]int{}
		for range 30 {
			var claimed []string
			for node := range w.store.View().ClaimedNodes() {
				claimed = append(claimed, node.Name)
			}
			if len(claimed) > 2 {
				t.Fatalf("%v are out of service at once", claimed)
			}
			for _, node := range claimed {
				asked[node]++
				verdict := core.VerdictFit
				if node == "n3" {
					verdict = core.VerdictUnfit
				}
				w.word(node, "burn", verdict, uint32(asked[node]))
			}
			w.beat(5*time.Second, nodes...)
		}
		for _, node := range nodes {
			want, times := core.NodeIdle, 1
			if node == "n3" {
				want, times = core.NodeDrained, 2 // it keeps the node until it has said so often enough
			}
			if w.state(node) != want || asked[node] != times {
				t.Errorf("%s is %s, asked %d times", node, w.state(node), asked[node])
			}
		}
	}, nodes...)
}

func TestNodeWhoseAgentDoesNotAnswerIsGivenBack(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.check("burn", core.Routine{When: core.CheckIdle})
		w.run()
		w.beat(10*time.Second, "n1")
		if w.state("n1") != core.NodeDrained {
			t.Fatal("the check does not have the node")
		}
		w.beat(5*time.Minute+5*time.Second, "n1")
		if w.state("n1") != core.NodeIdle {
			t.Error("the node is out of service for nothing")
		}
	}, "n1")
}

func TestCheckThatIsActivatedAnewIsAskedAnew(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.check("burn", core.Routine{When: core.CheckIdle})
		w.run()
		for _, activation := range []string{"first", "second"} {
			w.beat(10*time.Second, "n1")
			if w.state("n1") != core.NodeDrained {
				t.Fatalf("the %s activation does not have the node", activation)
			}
			w.word("n1", "burn", core.VerdictFit, 1)
			w.beat(5*time.Second, "n1")
			if w.state("n1") != core.NodeIdle {
				t.Fatalf("the %s activation keeps the node", activation)
			}
			w.check("burn", core.Routine{When: core.CheckIdle, FailAfter: 2})
		}
	}, "n1")
}

func TestLeaderAsksItsChecksAboutTheFactsOfEveryNode(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.check("kernel", core.Routine{On: core.CheckOnLeader, Interval: core.Duration(30 * time.Second), FailAfter: 2, RecoverAfter: 1})
		asked := 0
		examine := func(_ context.Context, active *core.Activation, _ string, facts []byte) (core.CheckReport, bool) {
			asked++
			return core.CheckReport{Check: active.Name, Index: active.Index, Verdict: core.Verdict(facts), At: time.Now()}, true
		}
		w.monitor = health.New(health.Config{Examine: examine}, w.store.View, w, w.clock, hclog.NewNullLogger())
		w.run()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _ = w.monitor.RunChecks(ctx) }()
		synctest.Wait() // who begins to lead forgets what was heard before
		says := func(verdict core.Verdict, want core.NodeState) {
			t.Helper()
			w.monitor.Heard("n1", "agent-1", core.Vitals{Facts: []byte(verdict)})
			w.beat(time.Minute, "n1")
			if got := w.state("n1"); got != want {
				t.Errorf("after a minute of %s the node is %s, want %s", verdict, got, want)
			}
		}
		says(core.VerdictFit, core.NodeIdle)
		says(core.VerdictUnfit, core.NodeDrained)
		says(core.VerdictFit, core.NodeIdle)
		if asked != 6 {
			t.Errorf("asked %d times in three minutes, want every 30 s", asked)
		}
		if _, vitals, _ := w.monitor.LastHeard("n1"); len(vitals.Checks) != 1 || vitals.Checks[0].Verdict != core.VerdictFit {
			t.Errorf("the node's checks are %+v", vitals.Checks)
		}
	}, "n1")
}
