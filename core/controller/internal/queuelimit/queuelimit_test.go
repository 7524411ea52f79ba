package queuelimit

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// replica applies commands to a real store.
type replica struct {
	mu    sync.Mutex
	store *state.Store
}

func (r *replica) Barrier(context.Context) error { return nil }

func (r *replica) ProposeEach(_ context.Context, commands []core.Command) []core.Result {
	var entry [][]byte
	for _, command := range commands {
		data, err := wire.EncodeCommand(command)
		if err != nil {
			panic(err)
		}
		entry = append(entry, data)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	results, err := r.store.Apply(r.store.View().Index()+1, time.Unix(1, 0), entry)
	if err != nil {
		panic(err)
	}
	return results
}

func limiter(limits config.Jobs, memory *string) *Limiter {
	r := &replica{store: state.New()}
	return New(r, limits, r.store.View, func() string { return *memory })
}

// submit returns a submission of one job, or of an array, with a command of 100 bytes.
func submit(t *testing.T, key, array string) core.SubmitJobs {
	spec := core.JobSpec{Name: "job", User: "ann", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: "/"}
	if array != "" {
		var err error
		if spec.Array, err = core.ParseArray(array); err != nil {
			t.Fatal(err)
		}
	}
	return core.SubmitJobs{RequestKey: key, Jobs: []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{strings.Repeat("x", 100)}}}}}
}

// expect proposes a command, which must be refused with a text or, without one, accepted.
func expect(t *testing.T, l *Limiter, command core.Command, text string) {
	t.Helper()
	_, err := l.Propose(t.Context(), command)
	if (err == nil) != (text == "") || err != nil && (core.KindOf(err) != core.Exhausted || !strings.Contains(err.Error(), text)) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestJobLimitCountsArrayElements(t *testing.T) {
	l := limiter(config.Jobs{MaxQueued: 10}, new(string))
	expect(t, l, submit(t, "a", "1-11"), "queue limit exceeded: jobs.max_queued is 10, 0 jobs are unfinished and the submission adds 11")
	expect(t, l, submit(t, "a", "1-10"), "")
	expect(t, l, submit(t, "b", ""), "jobs.max_queued")
	expect(t, l, core.Audited{Command: submit(t, "b", "")}, "jobs.max_queued")
	expect(t, l, submit(t, "a", "1-10"), "")
	expect(t, l, core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 1}}}, By: "ann"}, "")
	expect(t, l, submit(t, "b", ""), "")
}

func TestByteLimitCountsAnArrayOnce(t *testing.T) {
	l := limiter(config.Jobs{MaxQueuedBytes: 250}, new(string))
	results := l.ProposeEach(t.Context(), []core.Command{submit(t, "a", "1-9"), submit(t, "b", ""), submit(t, "c", ""), core.Forget{}})
	for i, result := range results {
		if _, refused := result.(error); refused != (i == 2) {
			t.Errorf("command %d: %v", i, result)
		}
	}
	expect(t, l, submit(t, "c", ""), "jobs.max_queued_bytes is 250B")
}

func TestLowMemoryRefusesOnlyNewSubmissions(t *testing.T) {
	var memory string
	l := limiter(config.Jobs{}, &memory)
	expect(t, l, submit(t, "a", ""), "")
	memory = "no memory"
	expect(t, l, submit(t, "b", ""), "no memory")
	expect(t, l, submit(t, "a", ""), "")
}

func TestConcurrentSubmissionsFillTheLimitExactly(t *testing.T) {
	l := limiter(config.Jobs{MaxQueued: 50}, new(string))
	var group sync.WaitGroup
	var accepted atomic.Int32
	for i := range 200 { // each key twice
		group.Go(func() {
			if _, err := l.Propose(t.Context(), submit(t, fmt.Sprint(i/2), "")); err == nil {
				accepted.Add(1)
			}
		})
	}
	group.Wait()
	if jobs, _ := l.view().Queued(); jobs != 50 || accepted.Load() != 100 {
		t.Errorf("%d jobs are queued and %d calls succeeded", jobs, accepted.Load())
	}
}

func TestOneUserCannotFillTheQueueForOthers(t *testing.T) {
	for name, limits := range map[string]config.Jobs{
		"max_queued is": {MaxQueued: 200}, "max_queued_bytes is": {MaxQueuedBytes: 200 * 100}, "no memory": {},
	} {
		t.Run(name, func(t *testing.T) {
			var memory string
			l, n := limiter(limits, &memory), 0
			by := func(user string) core.SubmitJobs {
				n++
				command := submit(t, fmt.Sprint(n), "")
				command.Jobs[0].Spec.User = user
				return command
			}
			for range 200 {
				expect(t, l, by("ann"), "")
			}
			if name == "no memory" {
				memory = name
			}
			expect(t, l, by("ann"), name)
			results := l.ProposeEach(t.Context(), []core.Command{by("bob"), by("bob"), by("bob")})
			for i, result := range results {
				if _, refused := result.(error); refused != (i == 2) {
					t.Errorf("submission %d of a user who may have two jobs: %v", i+1, result)
				}
			}
			expect(t, l, by("bob"), name)
			for i := range 18 {
				expect(t, l, by(fmt.Sprint("user", i)), "")
			}
			expect(t, l, by("last"), name)
		})
	}
}

func TestElementsGetNoRecordsOfTheirOwnWhileMemoryIsShort(t *testing.T) {
	memory := new(string)
	l := limiter(config.Jobs{}, memory)
	expect(t, l, submit(t, "a", "1-1000"), "")
	elements := func(text string) core.JobSelection {
		array, err := core.ParseArray(text)
		if err != nil {
			t.Fatal(err)
		}
		return core.JobSelection{Refs: []core.JobRef{{ID: 1}}, Elements: array.Indices}
	}
	hold := func(s core.JobSelection) core.Command {
		return core.HoldJobs{JobSelection: s, Hold: core.HeldByUser, By: "ann"}
	}
	*memory = "memory is short"
	expect(t, l, hold(elements("1-500")), "gives 500 array elements records of their own")
	expect(t, l, hold(elements("1-1000")), "")
	expect(t, l, core.CancelJobs{JobSelection: elements("1-500"), By: "ann"}, "")
	*memory = ""
	expect(t, l, hold(elements("501-900")), "")
}
