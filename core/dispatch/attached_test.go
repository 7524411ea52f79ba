package dispatch_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
)

// clientBound is the time in docs/jobs.md, less the 13 s in which a crashed machine is noticed.
const clientBound = 57 * time.Second

func attached(s *core.Submission) { s.Spec.Origin = &core.Origin{Attached: true} }

// attend plays a client until it is killed or the leadership ends.
func (r *room) attend(id core.JobID) (kill func()) {
	ctx, kill := context.WithCancel(r.t.Context())
	go func() { _ = r.Attend(ctx, id, func(string) error { return nil }) }()
	return kill
}

func (r *room) wantStateAfter(wait time.Duration, id core.JobID, want core.JobState) {
	r.t.Helper()
	time.Sleep(wait)
	if got := r.job(id).State; got != want {
		r.t.Errorf("job %d is %s after %v, want %s", id, got, wait, want)
	}
}

func (r *room) failOver() {
	r.stop()
	r.lead()
	synctest.Wait()
}

func TestJobOfAClientThatNeverCallsIsCancelled(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		pending, running, batch := r.submitWith(attached, 1), r.startWith(attached, "n1"), r.submit(1)
		r.wantStateAfter(clientBound, pending, core.JobCancelled)
		r.wantStateAfter(0, running, core.JobCompleting)
		r.wantStateAfter(time.Hour, batch, core.JobPending)
	})
}

func TestAttachedJobLastsAsLongAsItsClient(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		id := r.submitWith(attached, 1)
		r.attend(id)
		r.wantStateAfter(time.Hour, id, core.JobPending)
		r.failOver()
		r.wantStateAfter(45*time.Second, id, core.JobPending)
		kill := r.attend(id)
		r.wantStateAfter(time.Hour, id, core.JobPending)
		kill()
		r.wantStateAfter(clientBound, id, core.JobCancelled)
	})
}

func TestNextLeaderCancelsTheJobOfADeadClient(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		id := r.submitWith(attached, 1)
		r.failOver()
		r.wantStateAfter(clientBound, id, core.JobCancelled)
	})
}

func TestRequeuedJobNeedsNoClient(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		id := r.submitWith(attached, 1)
		r.cancel(id)
		r.apply(core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, Finished: true, By: "ada"})
		r.wantStateAfter(time.Hour, id, core.JobPending)
	})
}

func TestHostDecidesOnARunningAllocationWithoutClient(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.connect("n1", "a")
		id := r.startWith(func(s *core.Submission) {
			attached(s)
			s.Payload.Argv = []string{core.HoldCommand}
		}, "n1")
		n1.launched()
		for began := time.Now(); time.Since(began) < clientBound-5*time.Second; time.Sleep(time.Second) {
			n1.heartbeat(0)
		}
		if m := n1.passed().GetMessage(); !m.GetFinal() || m.GetCaller() != "" || m.GetJob() != uint64(id) {
			t.Errorf("the host is told %v", m)
		}
		r.wantStateAfter(0, id, core.JobRunning)
	})
}
