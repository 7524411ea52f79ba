package state

import (
	"cmp"
	"encoding/binary"
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// attempt is how one start of a job went that was queued again: the job's own record
// begins anew, and this one waits for the history to have it.
type attempt struct{ core.Job }

// attemptTable is the attempts as they ended: by index, job and attempt.
type attemptTable = index[triple, attempt]

func newAttemptTable() attemptTable { return newIndex[triple, attempt](triple.less) }

func attemptKey(j *core.Job) triple { return triple{j.ModifyIndex, uint64(j.ID), uint64(j.Attempt)} }

// bytes returns the key as a text that sorts as the key does.
func (a triple) bytes() string {
	key := binary.BigEndian.AppendUint64(nil, a.major)
	key = binary.BigEndian.AppendUint64(key, a.middle)
	return string(binary.BigEndian.AppendUint64(key, a.minor))
}

// AttemptsEndedSince yields the attempts that ended above index and whose jobs were queued
// again, as records that are over, in the order of their ends. Those that were forgotten do
// not appear.
func (v *View) AttemptsEndedSince(index uint64) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for key, ended := range v.tables.attempts.from(triple{major: index}) {
			if key.major > index && !yield(&ended.Job) {
				return
			}
		}
	}
}

// keepAttempt notes how the attempt of a staged record went that is about to be queued again.
func (e *entry) keepAttempt(job *core.Job, end ending) {
	if !e.has(feature.Attempts) {
		return
	}
	ended := &attempt{*job}
	e.setResult(&ended.Job, end)
	ended.EndedAt, ended.Usage = cmp.Or(end.EndedAt, e.at), usageWith(end.Usage, job.Placements)
	ended.Held, ended.RequeuedBy = core.NotHeld, cmp.Or(job.RequeuedBy, requeuedByController)
	pause := ended.Paused()
	pause.Next = core.NextAttempt{}
	ended.SetPause(pause)
	e.putAttempt(ended)
}

func (e *entry) putAttempt(ended *attempt) {
	e.wrote(record(e.tables.attempts.set(attemptKey(&ended.Job), ended)), ended)
}

// forgetAttempts drops the attempts that ended earlier than at and are in the history.
func (e *entry) forgetAttempts(at time.Time, historyIndex uint64) {
	var old []*attempt
	for ended := range records(e.tables.attempts) {
		if ended.ModifyIndex > historyIndex || !ended.EndedAt.Before(at) {
			break
		}
		if !e.awaitsResult(&ended.Job) {
			old = append(old, ended)
		}
	}
	for _, ended := range old {
		e.tables.attempts.remove(attemptKey(&ended.Job))
		e.wrote(ended, nil)
	}
}

// Restores returns how often the state was restored from a snapshot. Each restore begins a new
// range of attempt numbers.
func (v *View) Restores() uint32 { return v.restores }
