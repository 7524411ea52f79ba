package shim

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	backlogRetry    = time.Second
	maxBacklogSteps = 40_000   // beyond it, the oldest is dropped
	maxStepNodes    = 64 << 10 // bytes of a step's node list that the leader keeps
)

// backlog holds the records of a job that could not be written to the spool. They are passed to each agent that
// connects, and written again until that succeeds or the job has finished.
type backlog struct {
	spool   *spool.Spool
	attempt spool.Attempt
	wake    chan<- struct{} // the server's

	mu      sync.Mutex // guards all below, and appending steps
	steps   []*wire.StepRecord
	told    int             // how many of them the agent has
	lost    int             // steps that were dropped before an agent had them
	result  *core.JobReport // nil: written, or not known yet
	problem error           // the last one; nil: there was none
	logged  bool            // the agent has it
}

// addStep writes a finished step to the spool, from where the agent reports it. It gets each step once, under the step
// manager's lock.
func (b *backlog) addStep(record *wire.StepRecord) {
	record.Nodes = record.GetNodes()[:min(len(record.GetNodes()), maxStepNodes)]
	wire.RepairText(record)
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.steps) == 0 {
		err := b.spool.AppendStep(b.attempt, record)
		if err == nil {
			return
		}
		b.problem, b.logged = err, false
	}
	if len(b.steps) == maxBacklogSteps {
		if b.told == 0 {
			b.lost, b.logged = b.lost+1, false
		}
		b.steps, b.told = b.steps[1:], max(0, b.told-1)
	}
	b.steps = append(b.steps, record)
	chans.Notify(b.wake)
}

// keepResult takes the job's result after an error in writing it.
func (b *backlog) keepResult(report core.JobReport, err error) {
	b.mu.Lock()
	b.result = &report
	b.mu.Unlock()
	b.fail(fmt.Errorf("job's result: %w", err))
}

// fail has the agent log an error.
func (b *backlog) fail(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.problem, b.logged = err, false
	chans.Notify(b.wake)
}

// retry writes the records, and returns the error that keeps any from the spool.
func (b *backlog) retry() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.result != nil && b.spool.Ended(*b.result) == nil {
		b.result = nil
	}
	for len(b.steps) > 0 {
		if err := b.spool.AppendStep(b.attempt, b.steps[0]); err != nil {
			return err
		}
		b.steps, b.told = b.steps[1:], max(0, b.told-1)
	}
	if b.result != nil {
		return b.problem
	}
	return nil
}

// takeNews returns what the agent lacks, or nil. A new agent lacks everything.
func (b *backlog) takeNews(newAgent bool) *wire.ShimNews {
	b.mu.Lock()
	defer b.mu.Unlock()
	if newAgent {
		b.told = 0
	}
	if b.problem == nil || b.logged && b.told == len(b.steps) {
		return nil
	}
	failure := &wire.SpoolFailure{Steps: slices.Clone(b.steps[b.told:])}
	if !b.logged || newAgent {
		failure.Error = wire.ValidText(b.problem.Error())
		if b.lost > 0 {
			failure.Error += fmt.Sprintf("; %d steps are missing from accounting", b.lost)
		}
	}
	b.told, b.logged = len(b.steps), true
	return &wire.ShimNews{Kind: &wire.ShimNews_SpoolFailure{SpoolFailure: failure}}
}

// retryBacklog passes on and retries the backlog of the shim's job whenever it has one.
func (s *server) retryBacklog() {
	for range s.unwritten {
		s.mu.Lock()
		j := s.job
		s.sendBacklog(false)
		s.mu.Unlock()
		time.Sleep(backlogRetry)
		s.mu.Lock() // once the job is over, the agent appends to its file
		if j != nil && j == s.job && j.backlog.retry() != nil {
			chans.Notify(s.unwritten)
		}
		s.mu.Unlock()
	}
}

// agentListens writes an empty message, because serveConn may not have seen the end of the connection yet. It requires
// mu.
func (s *server) agentListens() bool {
	return s.conn != nil && writeMessage(s.conn, &wire.ShimNews{Kind: &wire.ShimNews_SpoolFailure{SpoolFailure: &wire.SpoolFailure{}}}) == nil
}

// sendBacklog requires mu.
func (s *server) sendBacklog(newAgent bool) {
	if s.job == nil || s.conn == nil {
		return
	}
	if news := s.job.backlog.takeNews(newAgent); news != nil {
		s.send(news)
	}
}
