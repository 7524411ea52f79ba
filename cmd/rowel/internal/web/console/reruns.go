package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// recentDays is how far back "My jobs" looks.
const recentDays = 7 * 24 * time.Hour

// familyOf returns the ID that all records of a submission share.
func familyOf(job *core.Job) string { return cmp.Or(job.ArrayID, job.HetLeader(), job.ID).String() }

// markRerun links a submission to an earlier job, unless it has no room for another hint.
func markRerun(spec *core.JobSpec, earlier *core.Job) {
	terms := *spec.On()
	terms.Hints = terms.Hints.With(core.HintRerunOf, familyOf(earlier))
	if earlier.Imported() == "" && terms.Hints.Validate() == nil { // Slurm's IDs may name other jobs here
		spec.Terms = &terms
	}
}

// rerunOf returns the ID of the job that this one repeats, or "".
func rerunOf(job *core.Job) string {
	for _, hint := range job.Spec.On().Hints {
		if id, found := strings.CutPrefix(hint, core.HintRerunOf+"="); found && strings.Trim(id, "0123456789") == "" {
			return id
		}
	}
	return ""
}

// reruns holds one user's jobs by the ID of the job that they repeat, the newest first.
type reruns map[string][]*core.Job

func newReruns(jobs []*core.Job) reruns {
	all := reruns{}
	for _, job := range slices.SortedFunc(slices.Values(jobs), func(a, b *core.Job) int { return cmp.Compare(b.ID, a.ID) }) {
		if id := rerunOf(job); id != "" && job.Spec.On().HetOffset == 0 {
			all[id] = append(all[id], job)
		}
	}
	return all
}

// ownReruns returns the caller's reruns of the last days. A page that cannot read them only lacks their links.
func (r *request) ownReruns() reruns {
	all, _ := read(r, r.replicated(r.personal("reruns")), func(c *client.Client) (reruns, error) {
		jobs, _, err := c.History(r.ctx, client.HistoryFilter{
			Users: []string{r.Caller.User}, Since: r.Now.Add(-recentDays), Limit: maxFinished, Stale: true,
		})
		return newReruns(jobs), err
	})
	return all
}

// of returns the records that repeat a job. Those of an array's element have its index.
func (all reruns) of(job *core.Job) []*core.Job {
	return slices.DeleteFunc(slices.Clone(all[familyOf(job)]), func(rerun *core.Job) bool {
		otherElement := job.ArrayID != 0 && (rerun.ArrayID == 0 || rerun.FirstIndex() != job.FirstIndex())
		return otherElement || !rerun.SubmittedAt.After(job.SubmittedAt)
	})
}

// Latest returns the newest rerun of a job, or nil.
func (all reruns) Latest(job *core.Job) *core.Job {
	if found := all.of(job); len(found) > 0 {
		return found[0]
	}
	return nil
}

// succeeded reports whether a rerun of a job has completed, or a rerun of that.
func (all reruns) succeeded(job *core.Job) bool {
	return slices.ContainsFunc(all.of(job), func(rerun *core.Job) bool {
		return rerun.State == core.JobCompleted || all.succeeded(rerun)
	})
}
