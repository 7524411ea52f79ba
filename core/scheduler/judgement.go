package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Few records of a long queue change between two pictures. A judgement caches the facts about one record: holds,
// dependencies, begin time and array limit. Its cohort caches the facts about its request.

// judgement is the cached assessment of a pending record.
type judgement struct {
	job       *core.Job
	cohort    *cohort // nil until the record is first ready
	id        core.JobID
	submitted int64
	until     *time.Time // when it expires; nil: never
	weight    cluster.Weight
	count     uint32 // how often the record may start if its cohort can; 0: not ready
	told      uint32 // the cohort's version whose reason the record has

	valid       bool
	queued      bool // the record's reason suits an eligible job
	unexplained bool // the record has no reason
	eligible    bool // it is in the queue of this picture; only set if count is not 0
}

// judgements are those of all pending records, by ID. They are gone through in this order, and written over in place.
type judgements struct {
	list  []judgement
	was   int         // how many the last picture had
	old   []judgement // these
	at    int         // in old: the first whose turn has not come
	apart []judgement // room for those to come, once there is a new record before them
}

func (l *judgements) rewind() { l.was, l.old, l.at, l.list = len(l.list), l.list, 0, l.list[:0] }

// next returns the judgement of the next record, which is not valid if the record is new or has changed.
func (l *judgements) next(job *core.Job) *judgement {
	for l.at < len(l.old) && l.old[l.at].job != job && l.old[l.at].id < job.ID {
		l.at++
	}
	if l.at < len(l.old) && l.old[l.at].job != job && l.old[l.at].id == job.ID {
		changed := &l.old[l.at]
		if changed.job.Spec != job.Spec {
			changed.cohort = nil
		}
		changed.job, changed.valid = job, false
	}
	here := len(l.list)
	switch {
	case l.at == len(l.old) || l.old[l.at].job != job:
		if here == l.at && l.at < len(l.old) && len(l.apart) == 0 {
			l.apart = append(l.apart, l.old[l.at:]...)
			l.old, l.at = l.apart, 0
		}
		l.list = append(l.list, judgement{job: job, id: job.ID})
		return &l.list[here]
	case here == l.at && len(l.apart) == 0:
		l.list = l.list[:here+1] // it is there
	default:
		l.list = append(l.list, l.old[l.at])
	}
	l.at++
	return &l.list[here]
}

// end forgets the records that are gone.
func (l *judgements) end() {
	if len(l.list) < l.was {
		clear(l.list[len(l.list):l.was])
	}
	clear(l.apart)
	l.old, l.apart = nil, l.apart[:0]
}

// learned is how much the picture knows for the sake of records, also of those that are gone.
func (p *picture) learned() int {
	return len(p.shapes.sizes) + len(p.regions.all) + len(p.reasons.known) + len(p.demands.counts) + len(p.kin.all) +
		len(p.vacancy.buckets)
}

// forget drops all that depends on the nodes, so that every cohort is assessed again.
func (p *picture) forget() {
	p.needed = 0
	p.sites.reset(p.nodes, p.gate.rules.Features)
	p.regions.reset(p.gate.rules, p.nodes, &p.sites)
	p.shapes.reset(p.nodes, &p.regions)
	p.reasons.reset(p.nodes, &p.regions)
	p.threads = threadKinds{}
	p.kin.reset()
	p.gate.classes = cluster.Classes{Unbounded: true}
	p.vacancy = newVacancy()
	p.generation++
}

// invalidate has all records judged again.
func (l *judgements) invalidate() {
	for i := range l.list {
		l.list[i].valid = false
	}
}

// gather collects the eligible records.
func (p *picture) gather(of scene) {
	p.waits, p.timed, p.expired, p.next = p.waits[:0], false, p.expired[:0], time.Time{}
	again := requeuedElements{of: of}
	p.draws++
	if p.draws == 1 {
		p.presize(of)
	}
	p.judged.rewind()
	p.queue.byID = p.queue.byID[:0]
	for job := range of.Pending() {
		j := p.judged.next(job)
		if !j.valid || j.until != nil && !p.now.Before(*j.until) {
			p.judge(j, &again)
		}
		if j.until != nil && j.until.After(p.now) {
			p.wake(*j.until)
		}
		if j.count == 0 {
			continue
		}
		c := j.cohort
		if c.draw != p.draws {
			p.refresh(c)
		}
		if j.eligible = c.eligible; j.eligible {
			e := c.entry
			e.at, e.priority = uint32(len(p.judged.list)-1), p.order.At(j.weight, p.kin.all[c.family].worth)
			p.queue.byID = append(p.queue.byID, e)
		}
	}
	p.judged.end()
	p.cohorts.prune(p.draws)
}

// presize saves a new leader from growing its buffers step by step to the length of the queue.
func (p *picture) presize(of scene) {
	n := 0
	for range of.Pending() {
		n++
	}
	p.judged.list, p.queue.byID = make([]judgement, 0, n+n/8), make([]entry, 0, n+n/8)
}

// judge finds out whether a record is ready, and notes the reason if it is not.
func (p *picture) judge(j *judgement, again *requeuedElements) {
	job := j.job
	count, until, barred := p.ready(job, again)
	*j = judgement{job: job, id: job.ID, cohort: j.cohort, count: count, valid: !again.counts(job)}
	if !until.IsZero() {
		j.until = new(time.Time)
		*j.until = until
	}
	if count == 0 {
		j.valid = !p.wait(job, barred) && j.valid // judged again until the record has the reason
		return
	}
	if j.cohort == nil {
		j.cohort = p.cohorts.of(job.Spec)
	}
	j.submitted, j.weight = job.SubmittedAt.UnixMilli(), p.order.Weigh(job)
	j.queued, j.unexplained = queued(job), job.Reason == core.ReasonNone
}

// listJobs makes a candidate of every job in the window.
func (p *picture) listJobs() {
	clear(p.candidateStore[min(p.window.size, len(p.candidateStore)):])
	p.candidateStore, p.jobs = sized(p.candidateStore, p.window.size), p.jobs[:0]
	reordered := false
	for i := 0; len(p.jobs) < p.window.size; i++ {
		e := &p.queue.byPriority[i]
		if p.window.rows[e.at] == 0 {
			continue
		}
		j, c := &p.judged.list[e.at], &p.candidateStore[len(p.jobs)]
		*c = j.cohort.template
		if c.job = j.job; j.cohort.passing && p.promises.of[j.id] != nil {
			*c = p.keep(*c, p.variantsOf(j.cohort.request))
			c.kin = p.kin.of(c.spec, p.order)
			reordered = reordered || c.tier != e.tier
		}
		c.at, c.id, c.submitted, c.priority, c.count = e.at, j.id, j.submitted, e.priority, min(c.count, j.count)
		p.jobs = append(p.jobs, c)
	}
	if reordered {
		slices.SortFunc(p.jobs, func(a, b *candidate) int {
			return cmp.Or(cmp.Compare(b.tier, a.tier), cmp.Compare(b.priority, a.priority), cmp.Compare(a.id, b.id))
		})
	}
	for row, c := range p.jobs {
		p.window.rows[c.at] = uint32(row + 1)
	}
}
