package console

import (
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// maxFinished bounds the finished jobs that one list searches.
const maxFinished = 2000

type jobsPage struct {
	Pager
	Jobs       []*core.Job
	Partitions []core.Partition
	Truncated  bool
	ID         string // the search is a job ID
}

// queue is a list of jobs, prepared for searching.
type queue struct {
	jobs      []*core.Job
	texts     func() []string
	truncated bool
}

func newQueue(jobs []*core.Job, truncated bool) queue {
	jobs = slices.Clone(slices.DeleteFunc(jobs, func(j *core.Job) bool { return j.Spec.User == "" })) // redacted
	return queue{jobs, sync.OnceValue(func() []string {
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
	}), truncated}
}

func appendLower(text []byte, word string) []byte {
	text = append(text, ' ')
	for _, r := range word {
		text = utf8.AppendRune(text, unicode.ToLower(r))
	}
	return text
}

// inState returns the test for the parameter "state", or nil.
func inState(name string) func(core.JobState) bool {
	return map[string]func(core.JobState) bool{
		"":         func(s core.JobState) bool { return !s.Terminal() },
		"running":  core.JobState.Allocated,
		"pending":  func(s core.JobState) bool { return s == core.JobPending },
		"finished": core.JobState.Terminal,
		"failed":   func(s core.JobState) bool { return s.Terminal() && tone(s) == "bad" },
	}[strings.ToLower(name)]
}

func jobList(r *request) (any, error) {
	wanted := inState(r.Param("state"))
	if wanted == nil {
		return nil, core.Errorf(core.Invalid, "invalid state %.40q: use running, pending, finished or failed", r.Param("state"))
	}
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	all, err := r.queue(wanted)
	if err != nil {
		return nil, err
	}
	user, account, partition, words, matches := r.Param("user"), r.Param("account"), r.Param("partition"), r.Param("q"), r.search()
	var found []*core.Job
	for i, j := range all.jobs {
		if wanted(j.State) && (user == "" || user == j.Spec.User) && (account == "" || account == j.Spec.Account) &&
			(partition == "" || partition == j.Spec.Partition || j.State == core.JobPending && slices.Contains(j.Spec.Partitions(), partition)) &&
			(words == "" || matches(all.texts()[i])) {
			found = append(found, j)
		}
	}
	page := &jobsPage{Partitions: spec.Partitions, Truncated: all.truncated}
	page.Jobs, page.Pager = paginate(r, found)
	if _, err := notation.ParseJob(words); err == nil {
		page.ID = words
	}
	return page, nil
}

// queue reads all unfinished jobs, or the latest finished ones that pass the filters.
func (r *request) queue(wanted func(core.JobState) bool) (queue, error) {
	f := client.HistoryFilter{
		Users: r.visibleUsers(), Accounts: strings.Fields(r.Param("account")), Partitions: strings.Fields(r.Param("partition")),
		Limit: maxFinished, Stale: true,
	}
	if !wanted(core.JobFailed) {
		return read(r, r.replicated(r.private("queue")), func(c *client.Client) (queue, error) {
			jobs, err := c.JobSummaries(r.ctx, client.JobFilter{Users: f.Users, Stale: true})
			return newQueue(jobs, false), err
		})
	}
	if user := r.Param("user"); user != "" {
		f.Users = []string{user}
	}
	for state := core.JobPending; state.Known(); state++ {
		if wanted(state) {
			f.States = append(f.States, state)
		}
	}
	return read(r, r.replicated(r.private(f)), func(c *client.Client) (queue, error) {
		jobs, truncated, err := c.History(r.ctx, f)
		return newQueue(jobs, truncated), err
	})
}

func (c *console) jobRoutes() routes {
	return routes{
		"GET /jobs":                c.page("jobs", jobList),
		"GET /jobs/{id}":           c.page("job", jobDetail),
		"GET /jobs/{id}/output":    c.signedIn(output),
		"POST /jobs/{id}/{action}": c.action(changeJob),
	}
}
