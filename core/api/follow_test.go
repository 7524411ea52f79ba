package api

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// scriptedOutput is agents whose output a function gives, from its beginning.
type scriptedOutput struct {
	fakeAgents
	read func(*core.Job, wire.OutputStream) (string, error)
}

func (a *scriptedOutput) ReadOutput(ctx context.Context, job *core.Job, which wire.OutputStream, offset uint64, follow bool, each func(*wire.OutputChunk) error) error {
	text, err := a.read(job, which)
	if failed := (&fakeAgents{stdout: text, stderr: text}).ReadOutput(ctx, job, which, offset, follow, each); failed != nil {
		return failed
	}
	return err
}

// followScripted starts a job and returns what a client gets that follows it.
func followScripted(t *testing.T, which wire.OutputStream, read func(*replica, *core.Job, wire.OutputStream) (string, error)) (string, error) {
	t.Helper()
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, true)
	r.server.config.Agents = &scriptedOutput{read: func(job *core.Job, which wire.OutputStream) (string, error) { return read(r, job, which) }}
	r.socket = t.TempDir() + "/s"
	r.serve()
	id := r.must(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{sleepJob(0)}}).(core.Submitted).Jobs[0]
	r.start(id)
	c, err := client.New([]string{"unix:" + r.socket}, client.WithRetryTimeout(time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var got strings.Builder
	err = c.Logs(t.Context(), core.JobRef{ID: id}, which, true, func(_ wire.OutputStream, data []byte) error {
		got.Write(data)
		return nil
	})
	return got.String(), err
}

const onlyStdout = wire.OutputStream_OUTPUT_STREAM_STDOUT

var errNodeAway = core.Errorf(core.Unavailable, "node n1 is not connected")

func TestFollowerOfAQuietJobOutlastsTheRetryTimeout(t *testing.T) {
	var calls atomic.Int32
	got, err := followScripted(t, onlyStdout, func(r *replica, job *core.Job, _ wire.OutputStream) (string, error) {
		if calls.Add(1) < 3 {
			return "", errNodeAway
		}
		r.end(job.ID, 0)
		return "late", nil
	})
	if got != "late" || err != nil {
		t.Errorf("got %q (%v), want the output", got, err)
	}
}

func TestFollowerGetsTheAttemptAfterARequeue(t *testing.T) {
	for _, ending := range []error{nil, errNodeAway} {
		got, err := followScripted(t, onlyStdout, func(r *replica, job *core.Job, _ wire.OutputStream) (string, error) {
			if job.Attempt > 1 {
				r.end(job.ID, 0)
				return "two", nil
			}
			if _, err := r.local().Requeue(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: job.ID}}}, false); err != nil {
				t.Error(err)
			}
			r.end(job.ID, 0)
			r.start(job.ID)
			return "first ", ending
		})
		if got != "first two" || err != nil {
			t.Errorf("after %v: got %q (%v), want both attempts", ending, got, err)
		}
	}
}

func TestDiscardedStreamHidesNoErrorOfTheOther(t *testing.T) {
	discarded := make(chan struct{})
	_, err := followScripted(t, wire.OutputStream_OUTPUT_STREAM_UNSPECIFIED, func(r *replica, job *core.Job, which wire.OutputStream) (string, error) {
		if which != onlyStdout {
			close(discarded)
			return "", core.Refuse(core.NotFound, "output_not_stored", "/dev/null")
		}
		<-discarded
		r.end(job.ID, 0)
		return "begun", core.Errorf(core.NotFound, "incomplete")
	})
	if fmt.Sprint(err) != "incomplete" {
		t.Errorf("error %v, want that of standard output", err)
	}
}

func TestWaitEndsWithItsTimeoutItsCallerOrTheLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.showOthers(core.OthersHidden)
		id, others := f.pending(), f.pending(ofBob)
		wait := func(ctx context.Context, id core.JobID) (*wire.WaitResponse, error) {
			return jobService{f.server}.wait(ctx, asAlice, &wire.WaitRequest{Ref: refTo(id), TimeoutSeconds: 10})
		}
		same(t, "done after the timeout", valueOf(wait(asAlice.context(), id)).Done, false)
		coded(t, "a hidden job", errOf(wait(asAlice.context(), others)), "job_private")
		coded(t, "an unknown job", f.server.checkRefVisible(asAlice.context(), core.JobRef{ID: 99}), "job_not_found")
		coded(t, "one that vanishes", errOf(f.server.until(t.Context(), core.JobRef{ID: 99}, over)), "job_not_found")
		same(t, "a caller that is gone", errOf(wait(cancelled(asAlice.context()), id)), context.Canceled)
		f.loseLeader()
		coded(t, "a former leader", errOf(wait(asAlice.context(), id)), "no_longer_leader")
	})
}

func (f *fixture) logs(caller identity, p pipe, q *wire.LogsRequest) (text string, _ error) {
	chunks, err := download(caller.context(), p, jobService{f.server}.Logs, q)
	for _, chunk := range chunks {
		text += string(chunk.GetData())
	}
	return text, err
}

func TestOutputIsReadOfOneStartedJobOfTheCaller(t *testing.T) {
	f := newFixture(t)
	f.agents.stdout, f.agents.stderr = "out", "err"
	ended, dropped := f.finished(), f.pending()
	f.must(core.CancelJobs{JobSelection: selecting(dropped), By: "root"})
	coded(t, "another user's", errOf(f.logs(asBob, pipe{}, &wire.LogsRequest{Ref: refTo(ended)})), "output_denied")
	coded(t, "an unknown job", errOf(f.logs(asAlice, pipe{}, &wire.LogsRequest{Ref: refTo(99), Follow: true})), "job_not_found")
	coded(t, "one that never ran", errOf(f.logs(asAlice, pipe{}, &wire.LogsRequest{Ref: refTo(dropped)})), "output_not_started")
	coded(t, "following that", errOf(f.logs(asAlice, pipe{}, &wire.LogsRequest{Ref: refTo(dropped), Follow: true})), "")
	q := &wire.LogsRequest{Ref: refTo(ended), Stream: wire.OutputStream_OUTPUT_STREAM_STDERR, StdoutOffset: 2, StderrOffset: 1}
	same(t, "from an offset", valueOf(f.logs(asAlice, pipe{}, q)), "rr")
	coded(t, "a client that is gone", errOf(f.logs(asAlice, pipe{failAt: 1}, q)), injected)
	for range maxOutputReaders {
		valueOf(f.server.limitReader(asAlice, f.view().Job(ended)))
	}
	coded(t, "one reader too many", errOf(f.logs(asAlice, pipe{}, q)), "output_readers_too_many")
}

func TestFollowingWaitsForEachAttemptOfAJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		id := f.pending()
		f.config.Agents = &scriptedOutput{read: func(job *core.Job, _ wire.OutputStream) (string, error) {
			if job.Attempt > 1 {
				return "second", nil
			}
			f.must(core.RequeueJobs{JobSelection: selecting(id), By: "root"})
			f.end(id, 1)
			return "first ", core.Errorf(core.NotFound, "the attempt is gone")
		}}
		time.AfterFunc(time.Minute, func() { f.start(id) })
		time.AfterFunc(2*time.Minute, func() { f.start(id) })
		same(t, "the output", valueOf(f.logs(asAlice, pipe{}, &wire.LogsRequest{Ref: refTo(id), Follow: true, Stream: onlyStdout})),
			"first second")
		same(t, "a later attempt runs", valueOf(f.server.requeued(t.Context(), &core.Job{ID: id, Attempt: 1})), true)
		f.loseLeader()
		coded(t, "a former leader", errOf(f.server.requeued(t.Context(), f.view().Job(id))), "no_longer_leader")
	})
}

func TestOutputOfAnArrayNeedsAnElementAndThatOfComponentsIsTheLeaders(t *testing.T) {
	f := newFixture(t)
	waiting, started, leader := f.pending(asArray), f.pending(asArray), f.queue(twoComponents()...)
	for range 3 {
		f.start(started)
	}
	one := func(id core.JobID) (*core.Job, error) {
		return f.server.oneJob(t.Context(), f.view(), core.JobRef{ID: id})
	}
	coded(t, "a pending array", errOf(one(waiting)), "array_needs_element")
	coded(t, "a running array", errOf(one(started)), "array_needs_element")
	same(t, "the element to suggest", f.view().Job(waiting).FirstIndex(), 4)
	sameList(t, "components", []core.JobID{valueOf(one(leader)).ID, valueOf(one(leader + 1)).ID}, leader, leader)
}
