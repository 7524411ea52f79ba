package dispatch

import (
	"os/user"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// missingUsers is a name service that finds all other users.
type missingUsers map[uint32]bool

func (m missingUsers) Confirm(uid uint32) error {
	if m[uid] {
		return user.UnknownUserIdError(uid)
	}
	return nil
}

// failingUsers is a name service with one answer.
type failingUsers struct{ err error }

func (f failingUsers) Confirm(uint32) error { return f.err }

func viewWithNode(t *testing.T, name string) *state.View {
	t.Helper()
	store := state.New()
	node := core.RegisterNode{Name: name, Agent: "a", Capacity: core.Resources{CPUs: 1, MemoryMiB: 1}}
	command, err := wire.EncodeCommandFor(node, store.View().Level())
	if err == nil {
		_, err = store.Apply(1, time.Now(), [][]byte{command})
	}
	if err != nil {
		t.Fatal(err)
	}
	return store.View()
}

func TestWhoIsBlamedForAnUnknownUser(t *testing.T) {
	notFound := user.UnknownUserIdError(1001)
	type verdict struct{ requeued, uncounted, drained bool }
	for name, c := range map[string]struct {
		onLeader                              error
		noAccount, requeue, ran, hangs, isOld bool
		otherDrained                          bool
		want                                  verdict
	}{
		"never had an account":           {onLeader: notFound, noAccount: true},
		"with --requeue":                 {onLeader: notFound, noAccount: true, requeue: true, want: verdict{requeued: true}},
		"nor an answer on the leader":    {onLeader: nameservice.ErrNoAnswer, noAccount: true, want: verdict{requeued: true, uncounted: true}},
		"only on other nodes":            {onLeader: notFound, noAccount: true, ran: true, otherDrained: true, want: verdict{requeued: true}},
		"deleted long ago":               {onLeader: notFound, isOld: true, want: verdict{requeued: true}},
		"only on the controller":         {otherDrained: true, want: verdict{requeued: true}},
		"removed from the nodes":         {ran: true, otherDrained: true, want: verdict{requeued: true, uncounted: true}},
		"hangs on this node":             {hangs: true, want: verdict{requeued: true, uncounted: true, drained: true}},
		"hangs here, and has no account": {onLeader: notFound, noAccount: true, hangs: true, want: verdict{requeued: true, uncounted: true, drained: true}},
		"hangs on all nodes":             {hangs: true, otherDrained: true, want: verdict{requeued: true, uncounted: true}},
		"hangs everywhere":               {onLeader: nameservice.ErrNoAnswer, hangs: true, want: verdict{requeued: true, uncounted: true}},
	} {
		job := &core.Job{Attempt: 1, Spec: &core.JobSpec{User: "ann", UID: 1001, Requeue: c.requeue}}
		if c.noAccount {
			job.Spec.User = "1001"
		}
		if c.isOld {
			job.Attempt += outageStarts
		}
		report := core.JobReport{State: core.JobFailed, Message: "unknown user", UnknownUser: true}
		if c.hangs {
			report = core.JobReport{State: core.JobBootFail, Message: "no answer", UnknownUser: true, FaultyNode: "n1", Drain: "no answer"}
		}
		u := users{names: failingUsers{err: c.onLeader}}
		u.facts(1001).ran = c.ran
		view := viewWithNode(t, "n2")
		if c.otherDrained {
			u.facts(1001).claimDrain(view, "n2", job, 1)
		}
		report = u.classify(view, "n1", job, report)
		got := verdict{requeued: report.State == core.JobBootFail, uncounted: report.FaultyNode != "", drained: report.Drain != ""}
		if got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestNoNodeIsDrainedForRecoveringAfterTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ann, bob = 1001, 1002
		missing := missingUsers{ann: true}
		u := users{names: missing}
		drains := func(uid uint32) bool {
			job := &core.Job{Spec: &core.JobSpec{User: "name", UID: uid}}
			report := core.JobReport{State: core.JobFailed, Message: "unknown user", UnknownUser: true}
			return u.classify(state.New().View(), "n1", job, report).Drain != ""
		}
		if drains(ann) || !drains(bob) {
			t.Error("while one user is missing on the leader, only the other's job should drain a node")
		}
		delete(missing, ann)
		time.Sleep(outageMemory - time.Second)
		if drains(bob) {
			t.Error("a node was drained when the leader saw the end of the outage")
		}
		time.Sleep(outageAftermath - time.Second)
		if drains(ann) {
			t.Error("a node was drained just after the outage")
		}
		time.Sleep(time.Second)
		if !drains(ann) {
			t.Error("no node is drained long after the outage")
		}

		missing[ann] = true
		drains(ann)
		delete(missing, ann)
		time.Sleep(outageMemory)
		if !drains(bob) {
			t.Error("an old outage spares a node")
		}
	})
}
