// Package notice formats the lines that tell a job's user why a job or step was killed. Workflow tools search output
// files for Slurm's wording of them.
package notice

import (
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

// Killed returns the line for a job or step that is being terminated. what is "JOB 7" or "STEP 7.0".
func Killed(what, node string, at time.Time, cause wire.KillCause) string {
	return fmt.Sprintf("rowel: error: *** %s ON %s CANCELLED AT %s ***\n",
		what, node, strings.TrimSpace(at.Format("2006-01-02T15:04:05")+" "+DueTo(cause)))
}

// DueTo returns the words for a cause, which are empty for a cancel.
func DueTo(cause wire.KillCause) string {
	switch cause {
	case wire.KillCause_KILL_CAUSE_TIME_LIMIT:
		return "DUE TO TIME LIMIT"
	case wire.KillCause_KILL_CAUSE_PREEMPTION:
		return "DUE TO PREEMPTION"
	case wire.KillCause_KILL_CAUSE_REQUEUE:
		return "DUE TO JOB REQUEUE"
	case wire.KillCause_KILL_CAUSE_NODE_FAILURE:
		return "DUE TO NODE FAILURE"
	}
	return ""
}

// OutOfMemory returns the line for a step, such as "7.batch", in which the kernel killed a process.
func OutOfMemory(step, detail string) string {
	return fmt.Sprintf("rowel: error: Detected 1 oom_kill event in StepId=%s: Out Of Memory: %s\n", step, detail)
}
