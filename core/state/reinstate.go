package state

import (
	"bytes"
	"compress/flate"
	"errors"
	"io"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// beginSnapshot makes room for a state, in the place of one that came to nothing.
func (e *entry) beginSnapshot(c core.BeginUpload) error {
	if c.Packed == 0 || c.Packed > core.MaxSnapshotBytes {
		return core.Refuse(core.Exhausted, "restore_size_invalid", core.MaxSnapshotBytes, c.Packed)
	}
	for _, u := range tableUploads.list(e.txn, nil) {
		if u.snapshot {
			e.dropUpload(u.name)
		}
	}
	e.expireUploads()
	tableUploads.put(e.txn, &storedUpload{name: c.Upload, sha256: c.SHA256, packed: c.Packed, at: e.at, snapshot: true})
	return nil
}

// restoreState replaces the state by an uploaded one. A state of a newer format breaks
// the entry: the leader has read it, so another replica is too old, and to refuse would
// make it differ.
func (e *entry) restoreState(c core.RestoreState) (core.Restored, error) {
	upload := e.upload(c.Upload)
	switch {
	case upload == nil || !upload.snapshot:
		return core.Restored{}, core.Refuse(core.NotFound, "upload_not_found", c.Upload)
	case upload.received != upload.packed:
		return core.Restored{}, core.Refuse(core.Conflict, "upload_incomplete", c.Upload, upload.received, upload.packed)
	}
	next, restored, err := e.restoreFrom(e.uploaded(c.Upload), c)
	if err == nil {
		e.txn.Abort()
		*e = *next
	}
	return restored, err
}

// restoreFrom returns the entry that replaces e. After an error, e is unchanged.
func (e *entry) restoreFrom(upload io.Reader, c core.RestoreState) (*entry, core.Restored, error) {
	e.flush()
	var saved *data
	past, err := readHistory(upload, c.HistoryBytes)
	if err == nil {
		saved, err = readSnapshot(flate.NewReader(upload), e.index)
	}
	if errors.Is(err, errNewerFormat) {
		e.breaks("restore the state: %w", err)
		return nil, core.Restored{}, err
	}
	if err != nil {
		return nil, core.Restored{}, core.Refuse(core.Invalid, "restore_failed", err)
	}
	saved = saved.hashedFor(e.level, e.step)
	next := newEntry(saved, e.index, e.at, e.hasher, e.codec)
	next.nextJob = max(next.nextJob, c.NextJob)
	recorded, stopped := e.has(feature.RestoreRecords), uint64(0)
	if recorded {
		next.level = e.level
	}
	since := sinceSave{now: e, history: past, savedAt: saved.at, foreign: c.Foreign}
	since.known = e.has(feature.RestoredResults) && !c.Foreign && saved.index < e.index
	next.reinstate(&since)
	replayed := len(next.events)
	if recorded {
		stopped = next.recordReplaced(e, c.By)
	}
	killed := slices.Clone(next.events[replayed:])
	var droppedWork string
	if e.has(feature.RestoredWork) {
		droppedWork = next.keepWork(e, c.Foreign)
	}
	if since.known {
		next.keepUsage(e, killed)
	}
	dropped := uint64(0)
	for token := range tableTokens.all(saved.read(), nil) {
		if e.token(token.ID) == nil && token.ExpiresAt.After(e.at) {
			dropped++
		}
	}
	return next, core.Restored{
		Jobs: next.counts.Total(), NextJob: next.nextJob, Stopped: stopped, TokensDropped: dropped, DroppedWork: droppedWork,
	}, nil
}

// uploaded reads the pieces of an upload one after another.
func (e *entry) uploaded(upload string) io.Reader {
	var readers []io.Reader
	for _, piece := range tablePieces.list(e.txn, ownerKey(uploadOwner(upload))) {
		readers = append(readers, bytes.NewReader(piece.data))
	}
	return io.MultiReader(readers...)
}

// reinstate brings a saved state, on which e is the first entry, up to the present.
func (e *entry) reinstate(since *sinceSave) {
	now := since.now
	e.at = now.at // a saved state of another cluster may be of another clock
	e.nextJob = max(e.nextJob, now.nextJob)
	e.seeded, e.edition = e.seeded || now.seeded, new(Edition)
	e.restored, e.restores = e.index, max(e.restores, now.restores)+1
	for _, u := range tableUploads.list(e.txn, nil) {
		e.dropUpload(u.name) // whoever sent it is gone
	}
	tablePromises.removeAll(e.txn, nil) // they were made for other jobs that run
	if !e.has(feature.RestoredWork) {
		e.restartAutomations()
	}
	tableMembers.replace(e.txn, now.txn)
	tableTokens.replace(e.txn, now.txn) // a token that was revoked must not come back
	tableAudit.replace(e.txn, now.txn)
	tableReceipts.replace(e.txn, now.txn)
	if e.has(feature.RestoredResults) {
		e.catchUp(since)
	} else if !since.foreign {
		e.endWhatEnded(now)
	}
	e.keepCertificates(now)
	e.keepSteps(now)
	e.keepNodes(now, since.known)
	e.forgetChecks() // the saved state may have other ones at work
	e.flush()
}

// endWhatEnded ends the jobs whose attempt ran when the state was saved and is over now, and removes
// those that the state has forgotten. From feature.RestoredResults on, catchUp replaces it.
func (e *entry) endWhatEnded(now *entry) {
	for _, saved := range slices.Collect(e.tables.jobs.in(phaseAllocated)) {
		present := now.job(saved.ID)
		if present != nil && present.EndHeld() { // its agent has reported, and will not do so again
			present = present.AsEnded()
		}
		switch {
		case present != nil && present.Attempt == saved.Attempt && present.State.Allocated():
		case present != nil && present.Attempt == saved.Attempt && present.State.Terminal():
			job := e.editJob(saved.ID)
			e.endAttempt(job, decided(present.State, core.ReasonNone, core.Message{}))
			job.EndedAt, job.Reason, job.Message, job.Coded = present.EndedAt, present.Reason, present.Message, present.Coded
			job.ExitCode, job.Signal, job.Usage, job.CancelledBy = present.ExitCode, present.Signal, present.Usage, present.CancelledBy
		default:
			e.endAttempt(e.editJob(saved.ID), decided(core.JobNodeFail, core.ReasonNone, core.Message{}))
			e.flush()
			e.forgetJob(e.job(saved.ID))
			if e.has(feature.RestoredWork) { // that end was only the way to remove it
				e.events = slices.DeleteFunc(e.events, func(event core.AutomationEvent) bool { return event.Job == saved.ID })
			}
		}
	}
}

// keepNodes takes over what the nodes are: they are machines, and no saved state says
// what those are now. Jobs on one that is down, or has rebooted, have failed, unless
// the present has settled that.
func (e *entry) keepNodes(now *entry, settled bool) {
	for present := range records(now.tables.nodes.names) {
		node := e.editNode(present.Name)
		before := node.BootID
		allocated, jobs := node.Allocated, node.Jobs
		*node = *present
		node.Allocated, node.Jobs, node.ModifyIndex = allocated, jobs, e.index
		switch {
		case settled:
		case present.Down:
			e.failJobsAsOf(present.Name, core.NewMessage("node_down", present.Name, present.DownReason), e.savedAt, nil)
		case before != "" && present.BootID != "" && before != present.BootID:
			e.failJobsAsOf(present.Name, core.NewMessage("node_rebooted_after_save", present.Name), e.savedAt, nil)
		}
	}
}

// renewSlot makes what is active in a slot an activation of its own: another one may
// have had its index since.
func (b *restoration) renewSlot(slot *core.PluginSlot) {
	if b.renew == 0 {
		return
	}
	slot.ModifyIndex = b.renew
	if slot.Active != nil {
		slot.Active.Index = b.renew
	}
}
