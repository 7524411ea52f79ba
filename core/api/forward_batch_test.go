package api

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func TestFollowerBatchesEachCallersSubmissions(t *testing.T) {
	const each = 10
	apply := &sync.Mutex{}
	leader, follower := newReplica(t, "ctl-1", state.New(), apply, true), newReplica(t, "ctl-2", state.New(), &sync.Mutex{}, true)
	follower.follows("ctl-1", leader.address)
	var callers sync.WaitGroup
	apply.Lock() // so that the first requests stay in flight
	for _, id := range []identity{{User: "ann", UID: 7001, Role: core.RoleUser}, {User: "bob", UID: 7002, Role: core.RoleUser}} {
		f := follower.server.forwarders.join(follower.server, id)
		for i := range each {
			callers.Go(func() {
				job, caller, denied := sleepJob(0), id, i == each/2
				if job.Spec.Name, caller.request = fmt.Sprint(i), new(requestState); denied {
					job.Spec.Terms = &core.Terms{Priority: 1}
				}
				request := &wire.SubmitRequest{Jobs: []*wire.Submission{wire.FromSubmission(&job)}}
				response, err := follower.server.forwardSubmission(context.WithValue(t.Context(), callerKey{}, caller), request)
				if denied || err != nil {
					if !denied || core.KindOf(err) != core.Denied {
						t.Errorf("job %d of %s: %v", i, id.User, err)
					}
				} else if got := leader.server.config.View().Job(core.JobID(response.GetIds()[0])).Spec; got.UID != id.UID || got.Name != job.Spec.Name {
					t.Errorf("job %d of %s became job %s of %s", i, id.User, got.Name, got.User)
				}
			})
			for inFlight, waiting := 0, 0; inFlight+waiting <= i; inFlight, waiting = f.batcher.Load() {
				time.Sleep(time.Millisecond)
			}
		}
		if _, waiting := f.batcher.Load(); waiting != each-rpc.MaxBatchesInFlight {
			t.Errorf("%d submissions of %s wait for a batch", waiting, id.User)
		}
		follower.server.forwarders.leave(f)
	}
	apply.Unlock()
	callers.Wait()
	all := &follower.server.forwarders
	for left, deadline := 1, time.Now().Add(time.Minute); left > 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("a forwarder outlives its submissions")
		}
		all.mu.Lock()
		left = len(all.active)
		all.mu.Unlock()
	}
}

func TestQueuedSubmissionIsNotForwardedByANewLeader(t *testing.T) {
	queued := &forwarder{server: newFixture(t).server}
	coded(t, "the submission", errOf(ask(asAlice, queued.Submit, &wire.SubmitRequest{})), "leader_changed")
}
