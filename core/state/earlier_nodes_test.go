package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func TestJobRemembersTheNodesOfItsLastAttempt(t *testing.T) {
	for level, nodes := range map[uint32]string{feature.EarlierNodes: "n1", feature.EarlierNodes - 1: ""} {
		r := atLevel(level, newReplica(t))
		r.addNode("n0", 2, 0)
		r.addNode("n1", 2, 0)
		id := r.mustStart(r.submit(job(requeueable))[0], "n1")
		jobs := these(whole(id))
		earlier := func() string { return r.View().Job(id).Paused().EarlierNodes }
		want(t, "in its first attempt", earlier(), "")

		r.requeue(id)
		r.report(id, core.JobCancelled)
		want(t, "after a requeue", earlier(), nodes)

		r.now = r.now.Add(time.Hour)
		one[core.Controlled](r, core.HoldJobs{JobSelection: jobs, Hold: core.HeldByUser, By: "ann"})
		one[core.Controlled](r, core.ReleaseJobs{JobSelection: jobs, By: "ann"})
		want(t, "after a release", earlier(), nodes)

		released := r.View().Job(id).Paused().Released
		r.mustStart(id, "n0")
		one[core.Controlled](r, core.SuspendJobs{JobSelection: jobs, By: "root"})
		r.now = r.now.Add(time.Minute)
		one[core.Controlled](r, core.ResumeJobs{JobSelection: jobs, By: "root"})
		want(t, "after a suspension", earlier(), nodes)
		want(t, "the time of its release", r.View().Job(id).Paused().Released, released)
	}
}

func TestFinishedJobThatIsRequeuedRemembersItsNodes(t *testing.T) {
	r := atLevel(feature.EarlierNodes, newReplica(t))
	r.addNode("n1", 2, 0)
	id := r.mustStart(r.submit(job(requeueable))[0], "n1")
	requeue := core.RequeueJobs{JobSelection: these(whole(id)), By: "root", Finished: true}
	r.report(id, core.JobFailed)
	one[core.Controlled](r, requeue)
	want(t, "after it has run", r.View().Job(id).Paused().EarlierNodes, "n1")

	must(r.cancel(whole(id)))
	one[core.Controlled](r, requeue)
	want(t, "after it was cancelled while pending", r.View().Job(id).Paused().EarlierNodes, "n1")
}
