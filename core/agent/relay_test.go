package agent

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// hostingRelay returns the relay of a node that runs nothing yet. Its hosts report their start and never connect.
func hostingRelay(t *testing.T, started chan<- core.JobID, ended func(spool.Attempt) bool) *relay {
	return newRelay("other", localJobs{
		running: func(spool.Attempt) <-chan struct{} { return nil }, ended: ended,
		admitHost: func(job *hostedJob) func() *core.JobReport {
			return func() *core.JobReport {
				started <- job.ID
				<-t.Context().Done()
				return nil
			}
		},
	}, hclog.NewNullLogger())
}

// TestNobodyTakesThePlaceOfAnothersHost: a user who waits under the number of the next job gets
// nothing of it, and does not keep its own host out.
func TestNobodyTakesThePlaceOfAnothersHost(t *testing.T) {
	t.Parallel()
	const bob, eve = 1001, 1002
	started := make(chan core.JobID, 1)
	r := hostingRelay(t, started, func(spool.Attempt) bool { return false })
	name := endName{attempt: spool.Attempt{Job: 7, Number: 1}}
	hers := r.enter(name, eve)
	job := testJob(t, 7)
	job.Spec.UID = bob
	r.take(&wire.StepTransit{Uid: bob, Job: wire.FromJob(job), Message: &wire.StepMessage{Job: 7, Attempt: 1}})
	if got := <-started; got != 7 {
		t.Errorf("the host of job %d is started", got)
	}
	if r.enter(name, eve) != nil {
		t.Error("eve gets a place that is bob's")
	}
	his := r.enter(name, bob)
	if his == nil || len(his.down.Take()) != 1 || len(hers.down.Take()) != 0 {
		t.Errorf("bob's host is %+v, and the message is not for it alone", his)
	}
	r.leave(name, hers)
	if r.ends[name] != his {
		t.Error("eve's leaving takes bob's place away")
	}
	for i := range maxEnds + 1 {
		if got := r.enter(endName{caller: string(rune('a' + i))}, eve); (got == nil) != (i >= maxEnds) {
			t.Fatalf("place %d of eve's: %v", i, got)
		}
	}
}

// TestWhoComesUnderTheSameNameTakesThePlace: with the connection from before left open, one user could have
// as many as the agent has files.
func TestWhoComesUnderTheSameNameTakesThePlace(t *testing.T) {
	t.Parallel()
	r := newRelay("n1", localJobs{}, hclog.NewNullLogger())
	spoolDir := t.TempDir()
	socket, err := step.Listen(spoolDir)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan struct{})
	go func() {
		defer close(served)
		r.serve(ctx, socket)
	}()
	dial := func() net.Conn {
		conn, err := net.Dial("unix", filepath.Join(spoolDir, "steps"))
		if err == nil {
			_, err = protodelim.MarshalTo(conn, &wire.StepMessage{Job: 7, Attempt: 1, Caller: "me"})
		}
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}
	first := dial()
	defer first.Close()
	within(t, "the first has its place", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.ends) == 1
	})
	defer dial().Close()
	if _, err := first.Read(make([]byte, 1)); err == nil {
		t.Error("the first is told something")
	}
	cancel()
	<-served
}

// TestNextHostWaitsForTheAcknowledgementOfTheLast: that removes what the spool has under the attempt's name.
func TestNextHostWaitsForTheAcknowledgementOfTheLast(t *testing.T) {
	t.Parallel()
	ended, started := true, make(chan core.JobID, 1)
	r := hostingRelay(t, started, func(spool.Attempt) bool { return ended })
	begin := &wire.StepTransit{Job: wire.FromJob(testJob(t, 7)), Message: &wire.StepMessage{Job: 7, Attempt: 1, Number: 1}}
	r.take(begin)
	r.take(&wire.StepTransit{Message: &wire.StepMessage{Job: 7, Attempt: 1, Number: 2}})
	if refused := len(r.up.Take()); len(r.ends) != 0 || refused != 0 {
		t.Errorf("before it, %d hosts are expected and %d messages refused", len(r.ends), refused)
	}
	ended = false
	r.take(begin)
	if got := <-started; got != 7 {
		t.Errorf("the host of job %d is started", got)
	}
}

func TestCallerBeyondItsUsersLimitGetsAnError(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, spoolDir := newRelay("n1", localJobs{}, hclog.NewNullLogger()), t.TempDir()
	socket, err := step.Listen(spoolDir)
	if err != nil {
		t.Fatal(err)
	}
	for i := range maxEnds {
		r.enter(endName{caller: string(rune('a' + i))}, uint32(os.Getuid()))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*timeout)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer cancel()
	serving.Go(func() { r.serve(ctx, socket) })
	err = step.NewAgentWay(spoolDir, 7, 1, "me").Follow(ctx, func() {}, func(*wire.StepMessage) {})
	if core.KindOf(err) != core.Exhausted {
		t.Errorf("error %v, want the limit", err)
	}
}
