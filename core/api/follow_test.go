package api

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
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
			return "", core.Errorf(core.NotFound, "/dev/null is not a regular file: the job's output was not stored")
		}
		<-discarded
		r.end(job.ID, 0)
		return "begun", core.Errorf(core.NotFound, "incomplete")
	})
	if fmt.Sprint(err) != "incomplete" {
		t.Errorf("error %v, want that of standard output", err)
	}
}
