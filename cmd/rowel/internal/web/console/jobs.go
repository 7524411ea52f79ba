package console

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// maxFinished bounds the finished jobs that one list searches.
const maxFinished = 2000

type jobsPage struct {
	Pager
	Jobs       []*core.Job
	Arrays     map[*core.Job]stateCounts
	Partitions []core.Partition
	State      string // the tab
	Ended      bool   // it can have finished jobs
	Truncated  bool
	ID         string // the search is a job ID

	UnknownOrder string // as in client.JobList
}

// queue is a list of jobs, prepared for searching. Users share it, so a list must show no command line.
type queue struct {
	jobs      []*core.Job
	texts     func() []string
	truncated bool

	unknownOrder string
}

func newQueue(jobs []*core.Job, truncated bool) queue {
	jobs = slices.Clone(slices.DeleteFunc(jobs, func(j *core.Job) bool { return j.Spec.User == "" })) // redacted
	return queue{jobs: jobs, truncated: truncated, texts: sync.OnceValue(func() []string {
		texts := make([]string, len(jobs))
		var text []byte
		for i, j := range jobs {
			s := j.Spec
			text = append(text[:0], j.DisplayID()...)
			for _, word := range [...]string{s.Name, s.User, s.Account, s.Partition, j.State.String(), string(j.Reason)} {
				text = appendLower(text, word)
			}
			for _, p := range j.Placements {
				text = appendLower(text, p.Node)
			}
			texts[i] = string(text)
		}
		return texts
	})}
}

func appendLower(text []byte, word string) []byte {
	text = append(text, ' ')
	for _, r := range word {
		text = utf8.AppendRune(text, unicode.ToLower(r))
	}
	return text
}

func failed(s core.JobState) bool { return s.Terminal() && tone(s) == "bad" }

// inState returns the test for the parameter "state", or nil.
func inState(name string) func(core.JobState) bool {
	return map[string]func(core.JobState) bool{
		"queue":    func(s core.JobState) bool { return !s.Terminal() },
		"running":  core.JobState.Allocated,
		"pending":  func(s core.JobState) bool { return s == core.JobPending },
		"finished": core.JobState.Terminal,
		"failed":   failed,
		"all":      core.JobState.Known,
	}[cmp.Or(name, "queue")]
}

// jobKeys has the columns of the template "jobs".
func jobKeys(now time.Time) sortKeys[*core.Job] {
	return sortKeys[*core.Job]{
		"job": func(jobs []*core.Job) func(a, b int) int {
			return func(a, b int) int {
				x, y := jobs[a], jobs[b]
				return cmp.Or(cmp.Compare(x.WholeID(), y.WholeID()), cmp.Compare(x.FirstIndex(), y.FirstIndex()), cmp.Compare(x.ID, y.ID))
			}
		},
		"name":      by(func(j *core.Job) string { return strings.ToLower(j.Spec.Name) }),
		"state":     by(func(j *core.Job) string { return j.State.String() }),
		"user":      by(func(j *core.Job) string { return j.Spec.User }),
		"account":   by(func(j *core.Job) string { return j.Spec.Account }),
		"partition": by(func(j *core.Job) string { return j.Spec.Partition }),
		"cpus":      by(view.CPUCount),
		"gpus":      by(gpusOf),
		"time":      by(func(j *core.Job) time.Duration { return j.Ran(now) }),
		"ended":     by(func(j *core.Job) int64 { return j.EndedAt.UnixMilli() }),
		"exit":      by(func(j *core.Job) int64 { return int64(j.Signal)<<32 + int64(j.ExitCode) }),
		"nodes": by(func(j *core.Job) string {
			if len(j.Placements) > 0 {
				return " " + j.Placements[0].Node // before the reasons
			}
			return j.Reason.String()
		}),
	}
}

func jobList(r *request) (any, error) {
	page := &jobsPage{State: cmp.Or(strings.ToLower(r.Param("state")), "queue")}
	if r.Param("state") == "" && r.Param("q") != "" {
		page.State = "all"
	}
	wanted := inState(page.State)
	if wanted == nil {
		return nil, core.Errorf(core.Invalid,
			"invalid state %.40q: use queue, running, pending, finished, failed or all", r.Param("state"))
	}
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	page.Partitions, page.Ended = spec.Partitions, wanted(core.JobFailed)
	var unfinished, finished queue
	if wanted(core.JobRunning) || wanted(core.JobPending) {
		unfinished, err = r.queue(inState("queue"))
	}
	if err == nil && page.Ended {
		finished, err = r.queue(wanted)
	}
	if err != nil {
		return nil, err
	}
	users, err := r.filteredUsers()
	if err != nil {
		return nil, err
	}
	page.UnknownOrder = unfinished.unknownOrder
	found, ended := r.filterJobs(unfinished, users, wanted), r.filterJobs(finished, nil, wanted) // the history has filtered by user
	if len(found) > 0 && len(ended) > 0 {                                                        // the two reads differ in age
		hasEnded := map[core.JobID]bool{}
		for _, j := range ended {
			hasEnded[j.ID] = true
		}
		found = slices.DeleteFunc(found, func(j *core.Job) bool { return hasEnded[j.ID] })
	}
	if _, err := notation.ParseJob(r.Param("q")); err == nil {
		page.ID = r.Param("q")
	}
	page.Truncated = finished.truncated
	found, err = sorted(r, append(found, ended...), jobKeys(r.Now))
	found, page.Arrays = foldArrays(found)
	page.Jobs, page.Pager = paginate(r, found)
	return page, err
}

// filteredUsers returns the spellings of the user by whom the page filters, or nil.
func (r *request) filteredUsers() ([]string, error) {
	switch user := r.Param("user"); user {
	case "":
		return nil, nil
	case r.Caller.User:
		return []string{user}, nil
	default:
		return read(r, r.replicated(r.private("spellings of "+user)), func(c *client.Client) ([]string, error) {
			return username.Widen(r.ctx, c, []string{user})
		})
	}
}

func (r *request) filterJobs(all queue, users []string, wanted func(core.JobState) bool) (found []*core.Job) {
	account, partition, words, matches := r.Param("account"), r.Param("partition"), r.Param("q"), r.search()
	for i, j := range all.jobs {
		ofUser := len(users) == 0 || slices.Contains(users, j.Spec.User)
		if wanted(j.State) && ofUser && (account == "" || account == j.Spec.Account) &&
			(partition == "" || partition == j.Spec.Partition || j.State == core.JobPending && slices.Contains(j.Spec.Partitions(), partition)) &&
			(words == "" || matches(all.texts()[i])) {
			found = append(found, j)
		}
	}
	return found
}

// queue reads all unfinished jobs or, if finished ones are wanted, the latest of those that pass the filters.
func (r *request) queue(wanted func(core.JobState) bool) (queue, error) {
	if !wanted(core.JobFailed) {
		return read(r, r.replicated(r.private("queue")), func(c *client.Client) (queue, error) {
			list, err := c.ListJobs(r.ctx, client.JobFilter{Users: r.visibleUsers(), Stale: true}, true)
			q := newQueue(list.Jobs, false)
			q.unknownOrder = list.UnknownOrder
			return q, err
		})
	}
	f := client.HistoryFilter{
		Users: r.visibleUsers(), Accounts: strings.Fields(r.Param("account")), Partitions: strings.Fields(r.Param("partition")),
		States: statesWhere(func(s core.JobState) bool { return s.Terminal() && wanted(s) }), Limit: maxFinished, Stale: true,
	}
	if user := r.Param("user"); user != "" {
		f.Users = []string{user}
	}
	return read(r, r.replicated(r.private(f)), func(c *client.Client) (queue, error) {
		jobs, truncated, err := c.History(r.ctx, f)
		return newQueue(jobs, truncated), err
	})
}

func (c *console) jobRoutes() routes {
	return routes{
		"GET /{$}":                 c.page("home", home),
		"GET /jobs":                c.page("jobs", jobList),
		"GET /jobs/{id}":           c.page("job", jobDetail),
		"GET /jobs/{id}/output":    c.signedIn(output),
		"GET /jobs/{id}/script":    c.signedIn(script),
		"POST /jobs/{id}/{action}": c.action(changeJob),

		"POST /jobs/{id}/requeue-failed": c.signedIn(requeueFailed),

		"GET /jobs/new":  c.signedIn(showSubmission),
		"POST /jobs/new": c.signedIn(submit),
	}
}
