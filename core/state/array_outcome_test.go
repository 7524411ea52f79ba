package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestArrayRemembersAForgottenFailure(t *testing.T) {
	for _, finished := range []bool{false, true} {
		r := newReplica(t)
		r.addNode("n1", 8, 0)
		list := r.submit(job(array(t, "0-2")))[0]
		elements := []core.JobID{r.mustStart(list, "n1"), r.mustStart(list, "n1"), r.mustStart(list, "n1")}
		forget := func(id core.JobID) {
			r.apply(core.Forget{EndedBefore: r.View().Job(id).EndedAt.Add(time.Nanosecond), HistoryIndex: r.index})
		}
		r.report(elements[0], core.JobFailed)
		if finished {
			r.report(elements[1], core.JobCompleted)
			r.report(elements[2], core.JobCompleted)
		}
		forget(elements[0])
		want(t, "the failed element is kept", r.View().Job(elements[0]) != nil, finished)
		if !finished {
			r.report(elements[1], core.JobCompleted)
			forget(elements[1])
		}
		ok := r.submit(job(after(dependency(core.AfterOK, whole(list)))))[0]
		notOK := r.submit(job(after(dependency(core.AfterNotOK, whole(list)))))[0]
		if !finished {
			r.report(elements[2], core.JobCompleted)
		}
		want(t, "afterok", standing(r, ok), "never")
		want(t, "afternotok", standing(r, notOK), "free")
		forget(elements[2])
		want(t, "records of the array", len(arrayOf(r, list)), 0)
	}
}
