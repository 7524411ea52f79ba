// Package restore replaces the state by an uploaded snapshot, and carries over all that a snapshot cannot know:
// credentials, nodes, results and usage.
package restore

import (
	"compress/flate"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/machine"
	"github.com/rowelhq/rowel/core/state/internal/snapshots"
)

// entry is the restored state, or the present one that it replaces.
type entry struct{ *machine.Entry }

// Apply returns the entry with the uploaded state, and aborts the present one. A state of a newer format
// fails the entry: the leader has read it, so another replica is too old, and to refuse would
// make it differ.
func Apply(present *machine.Entry, c core.RestoreState) (*machine.Entry, core.Restored, error) {
	e := &entry{present}
	upload := e.Plugins.Upload(c.Upload)
	switch {
	case upload == nil || !upload.Snapshot:
		return nil, core.Restored{}, core.Refuse(core.NotFound, "upload_not_found", c.Upload)
	case upload.Received != upload.Packed:
		return nil, core.Restored{}, core.Refuse(core.Conflict, "upload_incomplete", c.Upload, upload.Received, upload.Packed)
	}
	next, restored, err := e.restoreFrom(e.Plugins.Uploaded(c.Upload), c)
	if err != nil {
		return nil, restored, err
	}
	e.Txn.Abort()
	return next.Entry, restored, nil
}

// restoreFrom returns the entry that replaces e. After an error, e is unchanged.
func (e *entry) restoreFrom(upload io.Reader, c core.RestoreState) (*entry, core.Restored, error) {
	e.Flush()
	var saved *db.State
	past, err := readHistory(upload, c.HistoryBytes)
	if err == nil {
		saved, err = snapshots.Read(flate.NewReader(upload), e.Index)
	}
	if errors.Is(err, snapshots.ErrNewerFormat) {
		e.Fail("restore the state: %w", err)
		return nil, core.Restored{}, err
	}
	if err != nil {
		return nil, core.Restored{}, core.Refuse(core.Invalid, "restore_failed", err)
	}
	saved = saved.HashedFor(e.Level, e.Step)
	next := &entry{machine.New(db.Begin(saved, e.Index, e.At, e.Hasher, e.Codec))}
	next.NextJob = max(next.NextJob, c.NextJob)
	recorded, stopped := e.Has(feature.RestoreRecords), uint64(0)
	if recorded {
		next.Level = e.Level
	}
	next.UpgradeSaved(saved.SavedLevel)
	next.Flush()
	savedTables, presentTables := db.JobTables.List(next.Txn, nil), db.JobTables.List(e.Txn, nil)
	since := sinceSave{now: e, history: past, savedAt: saved.At, foreign: c.Foreign}
	since.known = e.Has(feature.RestoredResults) && !c.Foreign && saved.Index < e.Index
	next.Backup, next.Rebuild = e.Backup, rebuildAfter(e, c, saved)
	next.Mail = core.RecordMail{} // the saved jobs have had their mail
	next.Settings = e.Settings    // they name programs that run as root, and any admin can restore
	since.recovers = c.Foreign && c.ClusterID != "" && !c.Rerun
	if e.Has(feature.RebuildRecords) {
		next.noteSavedSuspensions(saved.At)
	}
	next.mergePresent(&since)
	replayed := len(next.Events)
	if recorded {
		stopped = next.recordReplaced(e, c.By)
	}
	killed := slices.Clone(next.Events[replayed:])
	var droppedWork string
	if e.Has(feature.RestoredWork) {
		droppedWork = next.keepWork(e, c.Foreign)
	}
	if since.known {
		next.keepUsage(e, killed)
	}
	if e.Has(feature.RebuildRecords) {
		next.JobTables.SkipPastRuns(savedTables, since.present)
	}
	next.JobTables.Merge(savedTables, presentTables, c.Foreign)
	if since.recovers {
		next.Jobs.AwaitNodes()
	}
	kept, dropped := next.keepTokens(e, saved, c.Foreign)
	return next, core.Restored{
		Jobs: next.Counts.Total(), NextJob: next.NextJob, Stopped: stopped, TokensDropped: dropped, DroppedWork: droppedWork,
		Recovered: since.recovered, KeptTokens: kept,
	}, nil
}

// keepTokens gives a rebuilt cluster the saved reusable tokens of compute nodes, or no diskless node would return from a
// power cut. It returns core.Restored.KeptTokens, and the number of the other tokens that are still valid.
func (e *entry) keepTokens(now *entry, saved *db.State, foreign bool) (kept string, dropped uint64) {
	isRebuild := foreign && now.Restores == 0 && now.Has(feature.ImageTokens)
	var lines []string
	for token := range db.Tokens.All(saved.Read(), nil) {
		switch narrowed := e.forComputeNodes(*token); {
		case now.Credentials.Token(token.ID) != nil || !token.ExpiresAt.After(now.At):
		case isRebuild && narrowed != nil:
			db.Tokens.Put(e.Txn, narrowed)
			lines = append(lines, narrowed.ID+" "+narrowed.Hosts)
		default:
			dropped++
		}
	}
	return strings.Join(lines, "\n"), dropped
}

// forComputeNodes returns a reusable token without the machines that are trusted with more than their own jobs, or nil.
func (e *entry) forComputeNodes(token core.Token) *core.Token {
	if token.Role != core.TokenAgent || !token.Reusable {
		return nil
	}
	names, _ := core.ExpandHosts(token.Hosts) // FoldHosts has made the list
	names = slices.DeleteFunc(names, func(name string) bool { return e.Rules.TrustOf(name) != cluster.ComputeNode })
	if len(names) == 0 {
		return nil
	}
	token.Hosts = core.FoldHosts(names)
	token.Name = token.Hosts
	return &token
}

// mergePresent brings a saved state, on which e is the first entry, up to the present.
func (e *entry) mergePresent(since *sinceSave) {
	now := since.now
	e.At = now.At // a saved state of another cluster may be of another clock
	e.NextJob = max(e.NextJob, now.NextJob)
	e.Seeded, e.SlotsEdition = e.Seeded || now.Seeded, new(db.Edition)
	e.Restored, e.Restores = e.Index, max(e.Restores, now.Restores)+1
	if e.Has(feature.Rebuilds) {
		e.skipUsedAttempts(since)
	}
	for _, u := range db.Uploads.List(e.Txn, nil) {
		e.Plugins.DropUpload(u.Name) // its sender is gone
	}
	db.Promises.RemoveAll(e.Txn, nil) // they were made for other jobs that run
	if !e.Has(feature.RestoredWork) {
		e.restartAutomations()
	}
	db.Members.Replace(e.Txn, now.Txn)
	db.Tokens.Replace(e.Txn, now.Txn) // a token that was revoked must not come back
	db.AuditEvents.Replace(e.Txn, now.Txn)
	db.Receipts.Replace(e.Txn, now.Txn)
	if e.Has(feature.RestoredResults) {
		e.catchUp(since)
	} else if !since.foreign {
		e.endWhatEnded(now)
	}
	e.keepCertificates(now)
	e.keepSteps(now)
	e.keepNodes(now, since.known)
	e.Nodes.ForgetChecks() // the saved state may have other ones at work
	e.Flush()
}

// skipUsedAttempts raises the next attempt number of every job above all that it may have reached. A job is taken to
// have started at most once a second since the save.
func (e *entry) skipUsedAttempts(since *sinceSave) {
	const maxAge = 366 * 24 * time.Hour // a wrong clock must not exhaust the numbers
	highest := max(e.Tables.HighestAttempt(), (e.Restores-1)*core.AttemptsBetweenRestores)
	highest += uint32(min(max(e.At.Sub(since.savedAt), 0), maxAge) / time.Second)
	highest = max(highest, since.now.Tables.HighestAttempt())
	e.Restores = highest/core.AttemptsBetweenRestores + 1
}

// rebuildAfter returns what is known of a lost cluster after a restore.
func rebuildAfter(now *entry, c core.RestoreState, saved *db.State) core.Rebuild {
	if !c.Foreign {
		earlier := now.Rebuild
		earlier.WaitUntil = time.Time{}
		return earlier
	}
	if c.ClusterID == "" {
		return core.Rebuild{}
	}
	rebuild := core.Rebuild{ClusterID: c.ClusterID, SavedAt: db.Earlier(saved.At, now.At), Rerun: c.Rerun}
	if !now.Has(feature.RebuildRecords) {
		return rebuild
	}
	rebuild.Earlier, rebuild.At, rebuild.FirstAt = c.Earlier, now.At, now.At
	for earlier := range now.Rebuild.All() {
		if earlier.ClusterID == c.ClusterID && !earlier.FirstAt.IsZero() {
			rebuild.FirstAt = earlier.FirstAt
		}
	}
	if previous := saved.Rebuild; previous.ClusterID != "" {
		previous.WaitUntil, previous.Earlier = time.Time{}, ""
		rebuild.Previous = &previous
	}
	return rebuild
}

// keepNodes takes over what the nodes are: they are machines, and no saved state says
// what those are now. Jobs on one that is down, or has rebooted, have failed, unless
// the present has settled that.
func (e *entry) keepNodes(now *entry, settled bool) {
	for present := range db.Records(now.Tables.Nodes.ByName) {
		node := e.EditNode(present.Name)
		before := node.BootID
		allocated, jobs := node.Allocated, node.Jobs
		*node = *present
		node.Allocated, node.Jobs, node.ModifyIndex = allocated, jobs, e.Index
		switch {
		case settled:
		case present.Down:
			e.Jobs.FailJobsAsOf(present.Name, core.NewMessage("node_down", present.Name, present.DownReason), e.SavedAt, nil)
		case before != "" && present.BootID != "" && before != present.BootID:
			e.Jobs.FailJobsAsOf(present.Name, core.NewMessage("node_rebooted_after_save", present.Name), e.SavedAt, nil)
		}
	}
}

// keepCertificates merges the present certificates and revocations into a restored state. Certificates outlive the
// cluster that revoked them, so the revocations of both states count.
func (e *entry) keepCertificates(now *entry) {
	for _, present := range db.Certificates.List(now.Txn, nil) {
		db.Certificates.Put(e.Txn, present)
	}
	for _, present := range db.Revocations.List(now.Txn, nil) {
		saved := db.Revocations.Get(e.Txn, db.RevocationKey(present))
		if saved == nil || saved.RevokedAt.Before(present.RevokedAt) {
			db.Revocations.Put(e.Txn, present)
		}
	}
	db.Evictions.Replace(e.Txn, now.Txn)
}

// keepSteps replaces the steps of a restored state, whose indexes belong to another log, by those of now.
func (e *entry) keepSteps(now *entry) {
	for batch := range db.Records(e.Tables.Steps) {
		e.Rehash(batch, nil)
	}
	e.Tables.Steps = now.Tables.Steps
	for batch := range db.Records(e.Tables.Steps) {
		e.Rehash(nil, batch)
	}
}
