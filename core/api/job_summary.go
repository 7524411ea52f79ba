package api

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// summaryKey holds what the pending jobs that share a template have in common.
type summaryKey struct {
	spec                    core.JobSpec // without the name and all that a summary omits
	partitions              string
	gresPerJob, gresPerTask core.Gres
	reason                  core.Reason
	code                    core.Code // of the message, where squeue words the reason by it
	message                 string    // of a rule or policy
	attempt                 uint32
	held                    core.Hold
	interactive             bool
}

// set returns false for a job that is sent whole.
func (k *summaryKey) set(job *core.Job) bool {
	if job.State != core.JobPending || job.ArrayID != 0 || job.HetLeader() != 0 || len(job.Placements) > 0 ||
		job.Paused() != (core.Pause{Released: job.Paused().Released}) ||
		!job.StartedAt.IsZero() || !job.EndedAt.IsZero() {
		return false
	}
	k.spec, k.partitions, k.reason = *job.Spec, job.Spec.On().Partitions, job.Reason
	k.gresPerJob, k.gresPerTask = job.Spec.On().GresPerJob, job.Spec.On().GresPerTask
	k.attempt, k.held, k.interactive = job.Attempt, job.Held, job.Interactive
	if job.Reason == core.ReasonNodesNotAvailable {
		k.code = job.Coded.Code()
	}
	if job.Reason == core.ReasonPolicy {
		k.message = job.Message
	}
	spec := &k.spec
	spec.Name, spec.Comment, spec.WorkDir, spec.Output, spec.Error, spec.Terms, spec.Origin = "", "", "", "", "", nil, nil
	return true
}

func (k summaryKey) job() *core.Job {
	if terms := (&core.Terms{Partitions: k.partitions, GresPerJob: k.gresPerJob, GresPerTask: k.gresPerTask}); !terms.Empty() {
		k.spec.Terms = terms
	}
	job := &core.Job{
		Spec: &k.spec, State: core.JobPending, Reason: k.reason, Attempt: k.attempt, Held: k.held, Interactive: k.interactive,
		Message: k.message,
	}
	if k.code != "" {
		job.Coded = core.NewMessage(k.code)
	}
	return job
}

// template is a record in a response.
type template struct {
	position       uint32
	visible, named bool // to the caller: the job, and its name
}

// summarizer builds a response with rows.
type summarizer struct {
	access    access
	answer    *wire.ListJobsResponse
	templates map[summaryKey]template

	// Of the previous row.
	key       summaryKey
	template  *template
	id        core.JobID
	submitted int64
}

// summarize returns jobs in queueOrder with their present priorities, as the caller may see them.
func summarize(access access, priorities *cluster.Priorities, jobs []*core.Job) *wire.ListJobsResponse {
	type entry struct {
		place    queuePlace
		job      *core.Job
		priority uint32
	}
	entries := make([]entry, len(jobs))
	for i, job := range jobs {
		priority := job.Priority
		if !job.State.Terminal() {
			priority = priorities.Of(job)
		}
		entries[i] = entry{placeOf(job, priority), job, priority}
	}
	slices.SortFunc(entries, func(a, b entry) int { return a.place.compare(b.place) })

	n := len(jobs)
	rows := &wire.JobRows{
		Templates: make([]uint32, 0, n), IdDeltas: make([]int64, 0, n), SubmittedDeltas: make([]int64, 0, n),
		Priorities: make([]uint32, 0, n), Names: make([]uint32, 0, n), NameTable: make([]string, 0, n),
	}
	s := summarizer{
		access: access, answer: &wire.ListJobsResponse{Rows: rows}, templates: make(map[summaryKey]template, n/16),
	}
	for _, e := range entries {
		s.addRow(e.job, e.priority)
	}
	return s.answer
}

func (s *summarizer) addRow(job *core.Job, priority uint32) {
	t := s.templateOf(job)
	if !t.visible {
		return
	}
	name := ""
	if t.named {
		name = job.Spec.Name
	}
	rows, submitted := s.answer.Rows, unixNanoseconds(job.SubmittedAt)
	if last := len(rows.NameTable) - 1; last < 0 || rows.NameTable[last] != name { // compression removes other repeats
		rows.NameTable = append(rows.NameTable, name)
	}
	rows.Templates = append(rows.Templates, t.position)
	rows.IdDeltas = append(rows.IdDeltas, int64(job.ID-s.id))
	rows.SubmittedDeltas = append(rows.SubmittedDeltas, submitted-s.submitted)
	rows.Priorities = append(rows.Priorities, priority)
	rows.Names = append(rows.Names, uint32(len(rows.NameTable)-1))
	s.id, s.submitted = job.ID, submitted
}

func unixNanoseconds(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

func (s *summarizer) templateOf(job *core.Job) template {
	var key summaryKey
	if !key.set(job) {
		return s.addTemplate(job)
	}
	if s.template == nil || key != s.key { // neighbours are often alike, and comparing is cheaper than hashing
		t, known := s.templates[key]
		if !known {
			t = s.addTemplate(key.job())
			s.templates[key] = t
		}
		s.key, s.template = key, &t
	}
	return *s.template
}

func (s *summarizer) addTemplate(job *core.Job) template {
	position, shown := len(s.answer.Jobs), s.access.visibleRecords([]*core.Job{job})
	s.answer.Jobs = append(s.answer.Jobs, shown...)
	return template{position: uint32(position), visible: len(shown) > 0, named: s.access.seesFullRecord(job)}
}
