package state

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func (r *replica) recordsForHistory() map[core.JobID]string {
	found := map[core.JobID]string{}
	for job := range r.View().AttemptsEndedSince(0) {
		found[job.ID] += fmt.Sprintf("%v#%d ", job.State, job.Attempt)
	}
	return found
}

func TestRestoreRecordsTheJobsThatItEnds(t *testing.T) {
	for _, level := range []uint32{3, 4} {
		r := newReplica(t)
		r.Reach(level)
		r.addNode("n1", 8, 0)
		r.run("n1") // runs on
		requeued, started, list := r.run("n1"), r.submit(job())[0], r.submit(job(array(t, "0-3")))[0]
		saved := snapshot(t, r.Store)
		r.mustStart(started, "n1")
		element, running, finished, pending := r.mustStart(list, "n1"), r.run("n1"), r.run("n1"), r.submit(job())[0]
		r.report(finished, core.JobCompleted)
		one[core.Controlled](r, core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(requeued)}}, By: "ann"})
		r.report(requeued, core.JobCompleted)
		if level == 3 {
			one[core.Restored](r, core.RestoreState{Upload: r.uploadState(saved)})
			want(t, "records at level 3", r.recordsForHistory(), map[core.JobID]string{})
			continue
		}
		want(t, "stopped", r.restoreState(saved, false).Stopped, uint64(3))
		want(t, "records", r.recordsForHistory(), map[core.JobID]string{
			started: "REQUEUED#1 ", element: "REQUEUED#1 ", requeued: "REQUEUED#1 CANCELLED#1 ",
			running: "CANCELLED#1 ", pending: "CANCELLED#0 ", finished: "COMPLETED#1 ",
		})
		want(t, "stopped by restoring the present", r.restoreState(snapshot(t, r.Store), false).Stopped, uint64(0))
		one[core.Forgotten](r, core.Forget{EndedBefore: r.now.Add(1), HistoryIndex: r.index})
		want(t, "records once the history has them", r.recordsForHistory(), map[core.JobID]string{})
	}
}

func TestRestoreCountsDroppedTokens(t *testing.T) {
	r := newReplica(t)
	r.accepted(core.CreateToken{Token: core.Token{
		ID: "abc", Hash: strings.Repeat("a", 64), Role: core.TokenUser, Name: "ann", ExpiresAt: r.now.Add(time.Hour),
	}})
	saved := snapshot(t, r.Store)
	want(t, "in the same cluster", r.restoreState(saved, false).TokensDropped, uint64(0))
	want(t, "in another", newReplica(t).restoreState(saved, true).TokensDropped, uint64(1))
}

func TestForeignRestoreRecordsAJobWhoseIDIsTaken(t *testing.T) {
	old, r := newReplica(t), newReplica(t)
	old.submit(job())
	r.addNode("n1", 8, 0)
	id := r.run("n1")
	r.restoreState(snapshot(t, old.Store), true)
	want(t, "records", r.recordsForHistory(), map[core.JobID]string{id: "CANCELLED#999 "})
}

func TestOnlyARebuildBringsBackTheTokenOfAnImage(t *testing.T) {
	r := newReplica(t)
	r.joinToken("other", false)
	r.accepted(core.CreateToken{Token: core.Token{
		ID: "image", Hash: "h", Role: core.TokenAgent, Name: "n1", Hosts: "n1", Reusable: true, Comment: core.ImageTokenComment,
		ExpiresAt: r.now.Add(time.Hour),
	}})
	saved, rebuilt := snapshot(t, r.Store), newReplica(t)
	want(t, "dropped by a rebuild", rebuilt.restoreState(saved, true).TokensDropped, uint64(1))
	want(t, "kept by a rebuild", rebuilt.View().Token("image") != nil, true)
	for foreign, revoking := range map[bool]*replica{false: r, true: rebuilt} {
		revoking.accepted(core.RevokeToken{ID: "image"})
		revoking.restoreState(saved, foreign)
		want(t, "a revoked token is back", revoking.View().Token("image") != nil, false)
	}
}

func TestRestoreKeepsTheSharedSettings(t *testing.T) {
	for _, foreign := range []bool{false, true} {
		crafted, r := newReplica(t), newReplica(t)
		crafted.accepted(core.PublishSettings{ID: "a", Text: "crafted"})
		r.restoreState(snapshot(t, crafted.Store), foreign)
		want(t, "in a cluster without any", r.View().SharedSettings().Text, "")
		r.accepted(core.PublishSettings{ID: "b", Text: "own"})
		r.restoreState(snapshot(t, crafted.Store), foreign)
		want(t, "in one with its own", r.View().SharedSettings().Text, "own")
	}
}
