package state

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"errors"
	"io"
	"iter"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// sinceSave is what a restore knows of the time after the snapshot was saved.
type sinceSave struct {
	now     *entry                     // the state that it replaces
	history map[core.JobID][]*core.Job // ended attempts
	savedAt time.Time
	foreign bool
	known   bool // now descends from the snapshot, so it has seen all that has happened; only from feature.RestoredResults
}

// SavedAt returns the time of the snapshot that was restored last. It is zero without one, or below feature.RestoredResults.
func (v *View) SavedAt() time.Time { return v.savedAt }

// Unsettled yields the records of a snapshot that the history may know better: attempts that had not ended, or whose
// end was only presumed.
func (v *View) Unsettled() iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range records(v.tables.jobs.ids) {
			if unsettled(v.tables, job) && !yield(job) {
				return
			}
		}
		for ended := range records(v.tables.attempts) {
			if mayHaveResult(&ended.Job) && !yield(&ended.Job) {
				return
			}
		}
	}
}

func unsettled(t tables, job *core.Job) bool {
	leader := t.jobs.ids.get(cmp.Or(job.HetLeader(), job.ID))
	return job.State.Allocated() || leader.State.Allocated() || mayHaveResult(job)
}

// PackHistory returns the start of an upload for core.RestoreState.HistoryBytes.
func PackHistory(jobs []*core.Job) ([]byte, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestSpeed)
	for i := 0; i < len(jobs) && err == nil; i++ {
		_, err = protodelim.MarshalTo(w, wire.FromJob(jobs[i]))
	}
	if err == nil {
		err = w.Close()
	}
	return packed.Bytes(), err
}

// readHistory is the inverse of PackHistory. It reads size bytes of the upload.
func readHistory(upload io.Reader, size uint64) (map[core.JobID][]*core.Job, error) {
	past := map[core.JobID][]*core.Job{}
	if size == 0 {
		return past, nil
	}
	packed := io.LimitReader(upload, int64(size))
	for r := bufio.NewReader(flate.NewReader(packed)); ; {
		var m wire.Job
		err := protodelim.UnmarshalOptions{MaxSize: -1}.UnmarshalFrom(r, &m)
		if errors.Is(err, io.EOF) {
			_, _ = io.Copy(io.Discard, packed) // the upload is in memory
			return past, nil
		}
		job, invalid := wire.ToJob(&m)
		if err != nil || invalid != nil || !job.State.Terminal() {
			return nil, core.Refuse(core.Invalid, "restore_history_invalid")
		}
		past[job.ID] = append(past[job.ID], job)
	}
}

// recordsOf returns the newest record of a saved record's attempt, and that of its job. Each may be nil.
func (s *sinceSave) recordsOf(saved *core.Job) (same, last *core.Job) {
	own := s.now.job(saved.ID)
	for _, job := range append(slices.Clip(s.history[saved.ID]), own) {
		if job == nil || !job.SubmittedAt.Equal(saved.SubmittedAt) || job.Spec.User != saved.Spec.User {
			continue
		}
		if job.Attempt == saved.Attempt && !job.StartedAt.IsZero() {
			same = job
		}
		if job.Attempt >= cmp.Or(last, saved).Attempt || job == own && s.known {
			last = job
		}
	}
	return same, last
}

// catchUp gives the jobs that had started at the save what has become of them since.
func (e *entry) catchUp(since *sinceSave) {
	e.savedAt = earlier(since.savedAt, e.at)
	now := since.now
	for _, job := range slices.Collect(now.tables.jobs.in(phaseAllocated)) {
		now.closeEnd(job.ID) // its agent has reported, and will not do so again
	}
	now.settleComponents()
	now.flush()
	for ended := range records(now.tables.attempts) {
		since.history[ended.ID] = append(since.history[ended.ID], &ended.Job)
	}
	for _, ended := range slices.Collect(records(e.tables.attempts)) {
		if same, _ := since.recordsOf(&ended.Job); mayHaveResult(&ended.Job) && same != nil && same.State.Terminal() {
			e.putRenewed(same)
		}
	}
	var corrected []*core.Job
	for saved := range records(e.tables.jobs.ids) { // nothing is flushed meanwhile
		if !unsettled(e.tables, saved) {
			continue
		}
		same, last := since.recordsOf(saved)
		switch {
		case saved.State.Allocated():
			e.catchUpStarted(e.editJob(saved.ID), same, last, since.known)
		case saved.State == core.JobPending && last != nil && last.State.Terminal() && !last.QueuedAgain():
			e.endAs(e.editJob(saved.ID), last) // a component whose leader had not been requeued yet
		case mayHaveResult(saved) && same != nil && same.State.Terminal() && same.State != core.JobNodeFail:
			e.takeRecord(e.editJob(saved.ID), same)
			corrected = append(corrected, e.job(saved.ID))
		}
	}
	e.reopenDependencies(corrected)
}

func (e *entry) catchUpStarted(job, same, last *core.Job, known bool) {
	switch {
	case last == nil && !known: // its node decides
	case last == nil:
		end := decided(core.JobNodeFail, core.ReasonNodeDown, core.NewMessage("result_not_in_history"))
		end.EndedAt, job.Result, job.RequeuedBy = e.savedAt, 0, ""
		e.endAttempt(job, end)
	case last.State.Allocated() && last.Attempt == job.Attempt:
		e.continueAs(job, last)
	case last.State.Terminal() && !last.QueuedAgain():
		e.endAs(job, last)
	default: // it was requeued, and is pending or in a later attempt, which the restore ends
		end := decided(core.JobRequeued, core.ReasonNone, core.NewMessage("ended_by_restore"))
		end.EndedAt, end.requeue = cmp.Or(cmp.Or(same, job).EndedAt, e.savedAt), true
		job.RequeuedBy, job.CancelledBy, job.Held = requeuedByController, "", last.Held
		job.Result, job.ExitCode, job.Signal = 0, 0, 0
		e.endAttempt(job, end)
		if same != nil && same.State.Terminal() {
			e.putRenewed(same)
		}
		if last.CancelledBy != "" {
			e.cancel(job, last.CancelledBy)
		}
	}
}

// putRenewed replaces the restored state's record of an attempt, which the history would otherwise store again.
func (e *entry) putRenewed(ended *core.Job) {
	renewed := &attempt{*ended}
	renewed.ModifyIndex = e.index
	e.putAttempt(renewed)
}

// endAs ends a staged record as its job has ended since the save.
func (e *entry) endAs(job, ended *core.Job) {
	end := decided(core.JobCancelled, core.ReasonNone, core.Message{})
	if job.State.Allocated() {
		end.EndedAt = ended.EndedAt
	}
	e.endAttempt(job, end)
	e.takeRecord(job, ended)
}

// continueAs makes a staged record equal to that of its attempt now, which may have been suspended or cancelled since.
func (e *entry) continueAs(job, present *core.Job) {
	spec := *job.Spec // the present one may name what the restored specification lacks
	spec.TimeLimit = present.Spec.TimeLimit
	e.releaseNodes(job)
	e.charge(job, ends)
	e.takeRecord(job, present)
	pause := job.Paused()
	job.Spec, pause.Next.Spec = &spec, nil
	job.SetPause(pause)
	for _, placement := range job.Placements {
		if !placement.Released {
			node := e.editNode(placement.Node)
			node.Allocated, node.Jobs = node.Allocated.Plus(job.Holds(placement)), node.Jobs+1
		}
	}
	e.charge(job, starts)
	e.noteComponent(job)
}

func (e *entry) takeRecord(job, record *core.Job) {
	failed := job.ArrayFailed // the elements that have failed since may run again
	*job = *record
	job.ModifyIndex, job.ArrayFailed = e.index, failed
	if job.State.Terminal() {
		job.RequeuedBy = ""
	}
}
