package restore

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"errors"
	"io"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/usage"
	"github.com/rowelhq/rowel/core/wire"
)

// sinceSave is what a restore knows of the time after the snapshot was saved.
type sinceSave struct {
	now     *entry                     // the state that it replaces
	history map[core.JobID][]*core.Job // ended attempts
	savedAt time.Time
	foreign bool
	known   bool // now descends from the snapshot, so it has seen all that has happened; only from feature.RestoredResults

	recovers  bool   // history has all that has ended since the save, and the jobs take these results
	recovered uint64 // how many they have taken
}

// present returns the record that a saved job has now, or nil if that is unknown.
func (s *sinceSave) present(saved *core.Job) *core.Job {
	if !s.known {
		return nil
	}
	return s.now.sameJob(saved.ID, saved)
}

// Unsettled reports whether the history may know more of a saved job: it had not ended, or its end was presumed.
func Unsettled(t db.Tables, job *core.Job) bool {
	leader := t.Jobs.ByID.Get(cmp.Or(job.HetLeader(), job.ID))
	return job.State.Allocated() || leader.State.Allocated() || db.MayHaveResult(job)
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
	own := s.now.Job(saved.ID)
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
	e.SavedAt = db.Earlier(since.savedAt, e.At)
	now := since.now
	for _, job := range slices.Collect(now.Tables.Jobs.In(db.PhaseAllocated)) {
		now.Jobs.CloseEnd(job.ID) // its agent has reported, and will not do so again
	}
	now.Jobs.SettleComponents()
	now.Flush()
	for ended := range db.Records(now.Tables.Attempts) {
		since.history[ended.ID] = append(since.history[ended.ID], &ended.Job)
	}
	for _, ended := range slices.Collect(db.Records(e.Tables.Attempts)) {
		if same, _ := since.recordsOf(&ended.Job); db.MayHaveResult(&ended.Job) && same != nil && same.State.Terminal() {
			e.putRenewed(same)
		}
	}
	var corrected []*core.Job
	for saved := range db.Records(e.Tables.Jobs.ByID) { // nothing is flushed meanwhile
		if !Unsettled(e.Tables, saved) {
			continue
		}
		same, last := since.recordsOf(saved)
		continues := last != nil && last.State.Allocated() && last.Attempt == saved.Attempt
		switch {
		case since.recovers && !saved.State.Terminal() && !continues: // see below
		case saved.State.Allocated():
			e.catchUpStarted(e.EditJob(saved.ID), same, last, since.known)
		case saved.State == core.JobPending && last != nil && last.State.Terminal() && !last.QueuedAgain():
			e.endAs(e.EditJob(saved.ID), last) // a component whose leader had not been requeued yet
		case db.MayHaveResult(saved) && same != nil && same.State.Terminal() && same.State != core.JobNodeFail:
			e.takeRecord(e.EditJob(saved.ID), same)
			corrected = append(corrected, e.Job(saved.ID))
		}
	}
	e.Dependencies.ReopenAll(corrected)
	if since.recovers {
		since.recovered = e.recoverAll(since.endedAttempts(), e.Rebuild.SavedAt)
	}
}

func (e *entry) catchUpStarted(job, same, last *core.Job, known bool) {
	switch {
	case last == nil && !known: // its node decides
	case last == nil:
		end := lifecycle.Decided(core.JobNodeFail, core.ReasonNodeDown, core.NewMessage("result_not_in_history"))
		end.EndedAt, job.Result, job.RequeuedBy = e.SavedAt, 0, ""
		e.Jobs.EndAttempt(job, end)
	case last.State.Allocated() && last.Attempt == job.Attempt:
		e.continueAs(job, last)
	case last.State.Terminal() && !last.QueuedAgain():
		e.endAs(job, last)
	default: // it was requeued, and is pending or in a later attempt, which the restore ends
		job.Held = last.Held
		e.requeue(job, restoredRequeue(cmp.Or(cmp.Or(same, job).EndedAt, e.SavedAt), core.JobRequeued))
		if same != nil && same.State.Terminal() {
			e.putRenewed(same)
		}
		if last.CancelledBy != "" {
			e.Jobs.Cancel(job, last.CancelledBy)
		}
	}
}

// putRenewed replaces the restored state's record of an attempt, which the history would otherwise store again.
func (e *entry) putRenewed(ended *core.Job) {
	renewed := &db.Attempt{Job: *ended}
	renewed.ModifyIndex = e.Index
	e.PutAttempt(renewed)
}

// endAs ends a staged record as its job has ended since the save.
func (e *entry) endAs(job, ended *core.Job) {
	end := lifecycle.Replaced(ended.State)
	if job.State.Allocated() {
		end.EndedAt, end.Waived = ended.EndedAt, ended.Failed().Waived
	}
	e.Jobs.EndAttempt(job, end)
	e.takeRecord(job, ended)
}

// continueAs makes a staged record equal to that of its attempt now, which may have been suspended or cancelled since.
func (e *entry) continueAs(job, present *core.Job) {
	spec := *job.Spec // the present one may name what the restored specification lacks
	spec.TimeLimit = present.Spec.TimeLimit
	billed, untilSave := job.Ran(e.At), job.Paused().UntilSave
	e.Jobs.ReleaseNodes(job)
	e.Usage.Charge(job, usage.ChargeEnds)
	e.takeRecord(job, present)
	pause := job.Paused()
	job.Spec, pause.Next.Spec = &spec, nil
	if e.Has(feature.RebuildRecords) {
		pause.UntilSave = untilSave
		e.Usage.CorrectRunTime(job, job.Ran(e.At)-billed) // the saved bill lacks the later suspensions
	}
	job.SetPause(pause)
	for _, placement := range job.Placements {
		if !placement.Released {
			node := e.EditNode(placement.Node)
			node.Allocated, node.Jobs = node.Allocated.Plus(job.Holds(placement)), node.Jobs+1
		}
	}
	e.Usage.Charge(job, usage.ChargeStarts)
	e.Jobs.NoteComponent(job)
}

func (e *entry) takeRecord(job, record *core.Job) {
	failed := job.ArrayFailed // the elements that have failed since may run again
	*job = *record
	job.ModifyIndex, job.ArrayFailed = e.Index, failed
	if job.State.Terminal() {
		job.RequeuedBy = ""
	}
}
