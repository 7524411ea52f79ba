package automation

import (
	"bytes"
	"compress/flate"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// outage lets time go by without a leader.
func (s *site) outage(d time.Duration) {
	s.now = s.now.Add(d)
	s.failover()
	s.pass(0)
}

func TestPowerWaitsForNodesAfterAnOutage(t *testing.T) {
	t.Parallel()
	s := newSite(t, 0)
	s.specify(func(spec *core.ClusterSpec) {
		spec.Nodes = []core.NodeSpec{{Nodes: "c[0-1]", Cloud: core.CloudNode{CPUs: 4, MemoryMiB: 1000}}}
	})
	s.shipped("power", `{"resume_seconds": 20}`)
	s.submit(2)
	s.pass(0)
	s.wantCalls("", "resume c[0-1]")
	s.outage(time.Minute)
	s.pass(19 * time.Second)
	s.wantCalls("")
	s.boot("c0")
	s.pass(time.Second)
	s.wantCalls("", "suspend c1")
}

func TestHealWaitsForChecksAfterAnOutage(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4)
	s.activate(core.PluginCheck, "gpu")
	s.shipped("heal", `{"test_seconds": 600, "settle_seconds": 0}`, "action:reboot")
	s.judge("n0", core.VerdictUnfit)
	s.boot("n0")
	s.pass(time.Second)
	s.outage(time.Hour)
	s.pass(9 * time.Minute)
	s.wantsDrain("n0", "being repaired")
	s.pass(time.Minute)
	s.wantsDrain("n0", "still unhealthy")
}

func TestIdleDoesNotCountAnOutage(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.shipped("idle", `{"warn_seconds": 120, "grace_seconds": 180}`)
	id := s.submit(1)
	for range 4 {
		s.pass(time.Minute)
	}
	s.wantCalls("", core.MailCommand+" ")
	s.outage(time.Hour)
	s.pass(time.Minute)
	s.wants(id, core.JobRunning)
	s.pass(time.Minute)
	s.wants(id, core.JobCompleting)
}

type listener struct {
	duration time.Duration
	settled  bool
}

func (l *listener) Listening() (time.Duration, bool) { return l.duration, l.settled }

func TestTimerWaitsUntilTheNodesAreHeard(t *testing.T) {
	s := newSite(t, 1)
	var heard listener
	timers, events, idleSince := map[string]int{}, 0, int64(0)
	for _, input := range []string{abi.InputNodes, abi.InputJobStarts} {
		s.native(input, []string{input, abi.InputJobStarts}, nil, func(r *abi.AutomationRequest, _ *abi.AutomationAnswer) {
			if events += len(r.Events); r.Timer {
				timers[input]++
			}
			for _, node := range r.Nodes {
				idleSince = node.IdleSince
			}
		}).Listener = &heard
	}
	s.submit(1, func(spec *core.JobSpec) { spec.Hold = true })
	s.pass(time.Minute)
	if timers[abi.InputNodes] != 0 || timers[abi.InputJobStarts] != 1 || events != 2 {
		t.Errorf("timers %v and %d events, want only the timer that depends on no node, and all events", timers, events)
	}
	heard = listener{duration: 5 * time.Second, settled: true}
	s.pass(time.Minute)
	if timers[abi.InputNodes] != 1 || idleSince != s.now.Add(-heard.duration).UnixMilli() {
		t.Errorf("timers %v, idle since %v", timers, time.UnixMilli(idleSince))
	}
}

func TestLateResultIsExportedAndChargedOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3)
	s.specify(func(spec *core.ClusterSpec) { spec.Accounts = []core.Account{{Name: "lab"}} })
	s.shipped("budget", `{"accounts": {"lab": {"cpu_hours": 100}}}`)
	s.shipped("export", `{}`)
	left := func() int64 { return s.store.View().AllowancesOf("lab")[0].Left }
	s.pass(0)
	for _, test := range []struct{ requeue, consumed bool }{{false, true}, {true, true}, {false, false}} {
		before := left()
		id := s.submit(1, func(spec *core.JobSpec) {
			spec.Account, spec.Requeue, spec.Terms = "lab", test.requeue, &core.Terms{NodeList: "n0"}
		})
		s.pass(0)
		s.pass(time.Minute)
		s.must(core.MarkNodes{Marks: []core.NodeMark{{Name: "n0", Down: true}}})
		if test.consumed {
			s.pass(0)
		}
		s.now = s.now.Add(time.Minute)
		s.boot("n0")
		s.must(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobCompleted, EndedAt: s.now}}})
		s.failover()
		s.pass(0)
		calls := s.finishCalls("")
		if last := calls[len(calls)-1].Stdin; !strings.Contains(last, `"COMPLETED"`) || !strings.Contains(last, `"run_seconds":120`) {
			t.Errorf("%+v: exported %s", test, last)
		}
		if charged := before - left(); charged != 4*120 || s.runners[0].Lost > 0 {
			t.Errorf("%+v: charged %d CPU seconds, lost events %d times", test, charged, s.runners[0].Lost)
		}
	}
}

func TestRestoreLosesNoEvents(t *testing.T) {
	s := newSite(t, 1)
	ended, behind := 0, 0
	r := s.native("site", []string{abi.InputJobStarts, abi.InputJobEnds}, nil, func(r *abi.AutomationRequest, _ *abi.AutomationAnswer) {
		for _, event := range r.Events {
			if event.Kind == abi.EventEnded {
				ended++
			}
		}
		if r.Behind {
			behind++
		}
	})
	s.must(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: s.submit(1)}}}, By: "ann"})
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestSpeed)
	snapshot, _ := s.store.Snapshot()
	if _, err := snapshot.WriteTo(w); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	s.must(core.BeginUpload{Upload: "u", SHA256: "ab", Packed: uint64(packed.Len()), Snapshot: true})
	s.must(core.UploadPiece{Upload: "u", Data: packed.Bytes()})
	s.must(core.RestoreState{Upload: "u", Foreign: true})
	r.Activation = *s.store.View().PluginSlot(core.PluginAutomation, "site").Active
	s.pass(0)
	if ended != 1 || behind != 1 || r.Lost != 0 {
		t.Errorf("%d ends, told to reconcile %d times, lost events %d times; want 1, 1, 0", ended, behind, r.Lost)
	}
}
