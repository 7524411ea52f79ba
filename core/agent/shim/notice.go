package shim

import (
	"os"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/notice"
	"github.com/rowelhq/rowel/core/wire"
)

// noticeTimeout bounds how long a hanging file system or a full pipe can delay the end of a job.
const noticeTimeout = time.Second

// causeOf returns the cause of an end that the node decided by itself.
func causeOf(report core.JobReport) wire.KillCause {
	switch report.State {
	case core.JobTimeout:
		return wire.KillCause_KILL_CAUSE_TIME_LIMIT
	case core.JobNodeFail:
		return wire.KillCause_KILL_CAUSE_NODE_FAILURE
	}
	return wire.KillCause_KILL_CAUSE_UNSPECIFIED
}

// noticeFile returns where kill notices go, or nil. Output in the spool gets none: the commands that show it report
// how the job ended.
func (j *job) noticeFile(c command) *os.File {
	if j.order.GetHost() || j.info.Spec.Output == "" && j.info.Spec.Error == "" {
		return nil
	}
	return c.stderr
}

// query writes the notice of scontrol notify, and passes any other query to the step manager.
func (j *job) query(q *wire.StepQuery) *wire.StepAnswer {
	if q.GetNotice() == "" {
		answer := j.steps.Query(q)
		if failure := j.failure.current(); failure != nil {
			answer.Failure = wire.FromFailure(failure)
		}
		return answer
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	answer := &wire.StepAnswer{Request: q.GetRequest(), Applied: j.notices != nil}
	if !answer.GetApplied() {
		answer.Error = "job " + j.info.DisplayID() + " has no open output file: it is starting or ending, or has no --output"
	}
	writeNotice(j.notices, "rowel: error: "+q.GetNotice()+"\n")
	return answer
}

// noteKill tells the job's user that the job is being terminated; the caller holds mu.
func (j *job) noteKill() {
	writeNotice(j.notices, notice.Killed("JOB "+j.attempt.Job.String(), j.node, time.Now(), j.cause))
}

// noteEnd is called when the job's processes are gone. It writes the last notice.
func (j *job) noteEnd(outOfMemory bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if outOfMemory {
		writeNotice(j.notices, notice.OutOfMemory(j.info.ID.String()+".batch", j.outOfMemory()))
	}
	j.notices = nil
}

func writeNotice(to *os.File, line string) {
	if to == nil {
		return
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		_, _ = to.WriteString(line) // the job's record has the reason too
	}()
	select {
	case <-written:
	case <-time.After(noticeTimeout):
	}
}
