package agent

import (
	"context"
	"net"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// TestNobodyTakesThePlaceOfAnothersHost: a user who waits under the number of the next job gets
// nothing of it, and does not keep its own host out.
func TestNobodyTakesThePlaceOfAnothersHost(t *testing.T) {
	t.Parallel()
	const bob, eve = 1001, 1002
	started := make(chan core.JobID, 1)
	r := &relay{
		up: make(chan *wire.StepTransit, bufferedSteps), ends: map[endName]*end{}, logger: hclog.NewNullLogger(),
		runs: func(spool.Attempt) bool { return false }, ended: func(spool.Attempt) bool { return false },
		host: func(job *core.Job) *core.JobReport {
			started <- job.ID
			return nil
		},
	}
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
	if his == nil || len(his.down) != 1 || len(hers.down) != 0 {
		t.Errorf("bob's host is %+v, eve has %d messages", his, len(hers.down))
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
	r := &relay{up: make(chan *wire.StepTransit, bufferedSteps), ends: map[endName]*end{}, logger: hclog.NewNullLogger()}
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
	r := &relay{
		up: make(chan *wire.StepTransit, bufferedSteps), ends: map[endName]*end{}, logger: hclog.NewNullLogger(),
		runs: func(spool.Attempt) bool { return false }, ended: func(spool.Attempt) bool { return ended },
		host: func(job *core.Job) *core.JobReport {
			started <- job.ID
			return nil
		},
	}
	begin := &wire.StepTransit{Job: wire.FromJob(testJob(t, 7)), Message: &wire.StepMessage{Job: 7, Attempt: 1, Number: 1}}
	r.take(begin)
	r.take(&wire.StepTransit{Message: &wire.StepMessage{Job: 7, Attempt: 1, Number: 2}})
	if len(r.ends) != 0 || len(r.up) != 0 {
		t.Errorf("before it, %d hosts are expected and %d messages refused", len(r.ends), len(r.up))
	}
	ended = false
	r.take(begin)
	if got := <-started; got != 7 {
		t.Errorf("the host of job %d is started", got)
	}
}
