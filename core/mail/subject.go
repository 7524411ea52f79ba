package mail

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/internal/jobenv"
)

// subject returns a mail's subject. It is Slurm's, from which programs such as slurm-mail read the job
// and the event. An automation's notice never is, so that they do not take its words for an event.
func subject(n news, now time.Time) string {
	job := n.job
	what := "Name=" + job.Spec.Name + " " + n.event.words()
	switch {
	case n.event == notice:
		return line("Rowel Job_id=%s Name=%s %s", job.DisplayID(), job.Spec.Name, n.message)
	case n.array != nil || job.ArrayMaster():
		return line("Slurm Array Summary Job_id=%d_* (%[1]d) %s%s", job.ArrayID, what, outcome(n))
	case job.ArrayID != 0:
		return line("Slurm Array Task Job_id=%s (%d) %s%s%s", job.DisplayID(), job.ID, what, elapsed(n, now), outcome(n))
	}
	return line("Slurm Job_id=%d %s%s%s", job.ID, what, elapsed(n, now), outcome(n))
}

// id names the job, or its whole array.
func (n news) id() string {
	if n.array != nil {
		return fmt.Sprintf("%d_*", n.job.ArrayID)
	}
	return n.job.DisplayID()
}

// words returns Slurm's words for the event.
func (e event) words() string {
	if percent, found := strings.CutPrefix(string(e), string(timeLimit)+"_"); found {
		return "Reached " + percent + "% of time limit"
	}
	return cmp.Or(map[event]string{
		began: "Began", ended: "Ended", failed: "Failed", requeued: "Requeued", invalidDepend: "Invalid dependency",
		timeLimit: "Reached time limit",
	}[e], string(e))
}

func elapsed(n news, now time.Time) string {
	switch n.event {
	case began:
		return ", Queued time " + clock(n.job.StartedAt.Sub(n.job.SubmittedAt))
	case requeued, invalidDepend:
		return ""
	}
	return ", Run time " + clock(n.job.Accounted(now))
}

// subjectVariables returns the times and exit codes of Slurm's subject as its variables.
func subjectVariables(n news, now time.Time) (v jobenv.Variables) {
	if n.event == began {
		v.Set("JOB_QUEUED_TIME", clock(n.job.StartedAt.Sub(n.job.SubmittedAt)))
	} else if !n.job.StartedAt.IsZero() {
		v.Set("JOB_RUN_TIME", clock(n.job.Accounted(now)))
	}
	switch array := n.array; {
	case n.event != ended && n.event != failed:
	case array == nil:
		v.Set("JOB_EXIT_CODE_MAX", n.job.ExitCode)
	case array.maxSignal > 0:
		v.Set("JOB_TERM_SIGNAL_MAX", array.maxSignal)
	default:
		v.Set("JOB_EXIT_CODE_MIN", array.minExit)
		v.Set("JOB_EXIT_CODE_MAX", array.maxExit)
	}
	return v
}

func outcome(n news) string {
	switch array := n.array; {
	case n.event != ended && n.event != failed:
		return ""
	case array == nil:
		return fmt.Sprintf(", %s, ExitCode %d", n.job.State, n.job.ExitCode)
	case array.maxSignal > 0:
		return fmt.Sprintf(", Mixed, MaxSignal [%d]", array.maxSignal)
	case array.minExit == 0 && array.maxExit > 0:
		return fmt.Sprintf(", Mixed, ExitCode [0-%d]", array.maxExit)
	default:
		return fmt.Sprintf(", %s, ExitCode [%d-%d]", n.job.State, array.minExit, array.maxExit)
	}
}
