package simulation

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// progress is the work of a job across its attempts.
type progress struct {
	saved    time.Duration // by the checkpoints of earlier attempts
	began    time.Duration // when this attempt has restarted and works; none while the job is pending
	stalled  time.Duration // since when it hangs, or none
	deadline time.Duration // of this attempt, or none
	exited   time.Duration // while its end is held open
	reruns   int           // after it had exited
}

// userTime sums up CPU seconds of a user's finished jobs.
type userTime struct{ useful, total float64 }

// start notes an attempt of a job that needs so much work in all, and returns when it will end.
func (o *operations) start(id core.JobID, work time.Duration) time.Duration {
	now, job, p := o.now(), o.s.store.View().Job(id), o.jobs[id]
	if p == nil {
		p = &progress{began: now}
		o.jobs[id] = p
	} else {
		p.began = now + o.Restart
		o.totals.Restarts++
	}
	if slices.Contains(o.s.policies.overtakers, id) {
		o.backfilled++
	}
	if p.stalled, p.deadline = none, none; job.Spec.TimeLimit != core.Unlimited {
		p.deadline = p.began + job.Spec.TimeLimit
	}
	// The drain limit can leave a faulty node in service.
	for _, record := range o.s.records(id) {
		if slices.ContainsFunc(record.Placements, func(on core.Placement) bool { return o.nodes.open[on.Node] > 0 }) {
			p.stalled = now
			return hanging
		}
	}
	return p.began + work - p.saved
}

// finish notes a job that has done all its work.
func (o *operations) finish(j *job) {
	if o == nil {
		return
	}
	job, name := j.share, j.arrival.request.Parts[0].Spec.User
	if o.users[name] == nil {
		o.users[name] = &userTime{}
	}
	o.users[name].useful += job.work
	o.users[name].total += job.work + float64(job.cpus)*job.wait.Seconds()
}

// interrupt ends an attempt early. The job keeps the work up to its last checkpoint.
func (o *operations) interrupt(id core.JobID) {
	if o == nil {
		return
	}
	p := o.jobs[id]
	if worked := earlier(p.stalled, o.now()) - p.began; worked > 0 && o.Checkpoint > 0 {
		p.saved += worked.Truncate(o.Checkpoint)
	}
	p.began, p.stalled, o.s.active = none, none, o.now()
}

// hang stops the progress of a running job.
func (o *operations) hang(id core.JobID) {
	o.jobs[id].stalled = earlier(o.jobs[id].stalled, o.now())
	o.s.ends.move(id, hanging)
}

// expireHung requeues the jobs that have hung until their time limit.
func (o *operations) expireHung() error {
	var expired []core.JobID
	for id, p := range o.jobs {
		if p.stalled != none && p.deadline != none && p.deadline <= o.now() {
			expired = append(expired, id)
		}
	}
	return o.requeue(slices.Sorted(slices.Values(expired)))
}

func (o *operations) requeue(ids []core.JobID) error {
	for _, id := range ids {
		selection := core.JobSelection{Refs: []core.JobRef{{ID: id}}}
		if _, err := o.s.apply(core.RequeueJobs{JobSelection: selection, By: "simulation"}); err != nil {
			return err
		}
	}
	return o.s.follow()
}

// noteInterruption counts a job that an automation is requeuing, if it was making progress.
func (o *operations) noteInterruption(id core.JobID) {
	job, p := o.s.store.View().Job(id), o.jobs[id]
	if p == nil || p.began == none || p.stalled != none || o.isHeld(id) || job.RequeuedBy == "" {
		return
	}
	lost := o.now() - p.began
	if lost > 0 && o.Checkpoint > 0 {
		lost %= o.Checkpoint
	}
	o.totals.Interrupted++
	o.totals.InterruptedWork += float64(o.s.jobs[id].share.cpus) * (lost + o.Restart).Seconds()
}

// surveyJobs finds when a hanging job next reaches its limit, and when a requeued one next gives up its nodes.
func (o *operations) surveyJobs() {
	o.recovery = none
	for id, p := range o.jobs {
		switch {
		case p.stalled != none:
			o.next = earlier(o.next, p.deadline)
		case p.began == none:
			if until := o.s.store.View().Job(id).Paused().Recovery.Until; until.After(o.s.now) {
				o.recovery = earlier(o.recovery, until.Sub(o.s.epoch))
			}
		}
	}
	o.next = earlier(o.next, o.recovery)
}
