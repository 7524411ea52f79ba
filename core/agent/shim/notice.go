package shim

import (
	"os"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/notice"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/wire"
)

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
		answer.ScriptMemoryBytes = j.memory.scriptPeak()
		return answer
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	answer := &wire.StepAnswer{Request: q.GetRequest(), Applied: j.notices != nil}
	if !answer.GetApplied() {
		answer.Error = "job " + j.info.DisplayID() + " has no open output file: it is starting or ending, or has no --output"
	}
	j.writeNotice("rowel: error: " + q.GetNotice() + "\n")
	return answer
}

// noteKill tells the job's user that the job is being terminated; the caller holds mu.
func (j *job) noteKill() {
	j.writeNotice(notice.Killed("JOB "+j.attempt.Job.String(), j.node, time.Now(), j.cause))
}

// noteEnd is called when the job's processes are gone. It writes the last notice.
func (j *job) noteEnd(outOfMemory string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if outOfMemory != "" {
		j.writeNotice(notice.OutOfMemory(j.info.ID.String()+".batch", outOfMemory))
	}
	j.notices = nil
}

// writeNotice requires mu. After a call that hangs it writes nothing, so that notices cannot add more.
func (j *job) writeNotice(line string) {
	if j.notices == nil || len(j.calls.Abandoned()) > 0 {
		return
	}
	// An error is ignored: the job's record has the reason too.
	if parked := j.parked[j.notices]; parked != nil {
		_ = j.briefly().Do(parked.name, func() error { return parked.write(line) })
	} else {
		_ = writeText(j.briefly(), j.notices, line)
	}
}

func writeText(scope userfs.Scope, to *os.File, text string) error {
	return scope.Do(to.Name(), func() error {
		_, err := to.WriteString(text)
		return err
	})
}
