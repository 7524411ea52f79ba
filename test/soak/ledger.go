package main

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// loggedFaults is how many faults are logged; all are counted.
const loggedFaults = 10

// stage is a set of the events that a job has had. A launch can arrive before the response to its submission.
type stage uint8

const (
	submitted stage = 1 << iota
	launched
	ended
	acknowledged
)

// ledger records what clients and agents saw of every job, to find the ones that are lost or started twice.
type ledger struct {
	workload *workload
	faults   atomic.Int64

	mu        sync.Mutex // guards the rest
	random    *rand.Rand
	stages    map[core.JobID]stage
	all       []core.JobID // submitted
	running   []placed
	finished  []core.JobID  // ended and acknowledged
	reporting int           // ended but not acknowledged
	killed    time.Time     // when the leader was killed
	resumed   time.Duration // from then to the launch of a job that was placed later; 0: none yet
}

type placed struct {
	job  core.JobID
	node *node
}

func newLedger(w *workload) *ledger {
	return &ledger{workload: w, random: rand.New(rand.NewPCG(1, 1)), stages: map[core.JobID]stage{}}
}

// locked runs a function that reads or writes the ledger's fields.
func (l *ledger) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *ledger) fault(format string, args ...any) {
	if l.faults.Add(1) <= loggedFaults {
		progress("fault: %s", fmt.Sprintf(format, args...))
	}
}

// advance records an event and reports whether it is the first of its kind for the job. The caller holds mu.
func (l *ledger) advance(id core.JobID, event stage) bool {
	before := l.stages[id]
	l.stages[id] |= event
	return before&event == 0
}

func (l *ledger) submitted(ids []core.JobID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		if !l.advance(id, submitted) {
			l.fault("job ID %d was given out twice", id)
		}
	}
	l.all = append(l.all, ids...)
}

func (l *ledger) launched(on *node, launch *wire.Launch) {
	job := launch.GetJob()
	id := core.JobID(job.GetId())
	intact := l.workload.intact(job.GetSpec().GetName(), launch.GetPayload().GetEnvironment())
	l.mu.Lock()
	defer l.mu.Unlock()
	if !intact {
		l.fault("job %d was launched with another environment than it was submitted with", id)
	}
	if !l.advance(id, launched) {
		l.fault("job %d was started twice, the second time on %s as attempt %d", id, on.name, job.GetAttempt())
		return
	}
	l.running = append(l.running, placed{id, on})
	if l.resumed == 0 && !l.killed.IsZero() && job.GetStartedAt().AsTime().After(l.killed) {
		l.resumed = time.Since(l.killed)
	}
}

// endOne ends a random running job.
func (l *ledger) endOne() {
	var chosen placed
	l.locked(func() {
		if last := len(l.running) - 1; last >= 0 {
			at := l.random.IntN(last + 1)
			chosen, l.running[at], l.running = l.running[at], l.running[last], l.running[:last]
			l.advance(chosen.job, ended)
			l.reporting++
		}
	})
	if chosen.node != nil {
		chosen.node.end(chosen.job)
	}
}

func (l *ledger) acknowledged(id core.JobID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.advance(id, acknowledged) {
		l.finished = append(l.finished, id)
		l.reporting--
	}
}

// pick returns a random submitted job.
func (l *ledger) pick() core.JobID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all[l.random.IntN(len(l.all))]
}

// missing records that the controller does not list a job, which is a fault unless the job has ended.
func (l *ledger) missing(id core.JobID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stages[id]&ended == 0 {
		l.fault("job %d is not in the queue", id)
	}
}
