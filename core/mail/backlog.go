package mail

import (
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// Every controller collects the news. The leader sends it, and records in the log how far it has come. The others then
// forget that much, and a new leader sends what it has left. So a leader change can repeat a mail, but loses none.

// staleAfter is how long a follower keeps news that no leader sends, as when that has no mail program.
const staleAfter = time.Hour

// batch is what one look at the state has found of the jobs that ask for mail.
type batch struct {
	index uint64    // of their last change
	until time.Time // of the state that it has seen
	found time.Time
	news  []news // may be empty: another controller can have drawn the line between two batches elsewhere

	// These are guarded by backlog.mu, and belong to the present term as the leader.
	isTaken bool
	unsent  int // of its letters, once it is taken
}

// backlog has the batches whose mail may be unsent, oldest first.
type backlog struct {
	mu        sync.Mutex
	seen      *state.View // nil: nothing has been collected yet
	batches   []*batch
	isLeading bool
}

// collect adds what has happened since its last call. view is called under the lock, so that no view follows a later one.
func (b *backlog) collect(view func() *state.View, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.seen
	b.seen = view()
	since := b.seen.MailProgress().Index
	if before != nil {
		since = before.Index()
	}
	if index := lastChange(since, b.seen); index > 0 {
		b.batches = append(b.batches, &batch{index: index, until: b.seen.Time(), found: now, news: newsSince(before, b.seen)})
	}
	if !b.isLeading {
		b.forgetSent(now)
	}
}

// newsSince is between, also for a controller that has just started and so has no earlier view.
func newsSince(before, now *state.View) []news {
	if before == nil {
		return unsentAtStart(now)
	}
	return between(before, now)
}

// lastChange returns the index of the last change to a job that asks for mail, or 0 if there is none after since.
func lastChange(since uint64, now *state.View) (index uint64) {
	for job := range now.JobsModifiedSince(since) {
		if job.Spec.On().MailOn != "" {
			index = max(index, job.ModifyIndex)
		}
	}
	return index
}

// forgetSent drops what another leader has sent, and the oldest beyond the bounds. The caller holds mu.
func (b *backlog) forgetSent(now time.Time) {
	b.batches = slices.DeleteFunc(b.batches, func(old *batch) bool {
		return old.index <= b.seen.MailProgress().Index || now.Sub(old.found) > staleAfter
	})
	room := mostQueued
	for i, kept := range slices.Backward(b.batches) {
		kept.news = slices.Delete(kept.news, 0, max(len(kept.news)-room, 0))
		room -= len(kept.news)
		if room == 0 {
			b.batches = slices.Delete(b.batches, 0, i)
			return
		}
	}
}

// hasFresh reports whether mail may be unsent that a new leader would still send.
func (b *backlog) hasFresh(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.batches) > 0 && now.Sub(b.batches[0].found) <= staleAfter
}

// setLeading begins or ends a term as the leader.
func (b *backlog) setLeading(isLeading bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isLeading = isLeading
	for _, left := range b.batches {
		left.isTaken = false
	}
}

// take returns the batches that are new in this term. The caller calls sent for each piece of their news.
func (b *backlog) take() (taken []*batch) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, next := range b.batches {
		if !next.isTaken {
			next.isTaken, next.unsent = true, len(next.news)
			taken = append(taken, next)
		}
	}
	return taken
}

// sent notes that a letter of a batch has gone out, or has failed for good. The batch may be nil.
func (b *backlog) sent(of *batch) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if of != nil {
		of.unsent--
	}
}

// dropFinished removes the first batches whose letters have all gone out. It returns how far they reach, if there are any.
func (b *backlog) dropFinished() (progress core.RecordMail) {
	b.mu.Lock()
	defer b.mu.Unlock()
	finished := 0
	for _, next := range b.batches {
		if !next.isTaken || next.unsent > 0 {
			break
		}
		finished++
		progress = core.RecordMail{Index: next.index, Until: next.until}
	}
	b.batches = slices.Delete(b.batches, 0, finished)
	return progress
}
