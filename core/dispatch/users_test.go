package dispatch

import (
	"os/user"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// missingUsers is a name service that finds all other users.
type missingUsers map[uint32]bool

func (m missingUsers) Confirm(uid uint32) error {
	if m[uid] {
		return user.UnknownUserIdError(uid)
	}
	return nil
}

func TestNoNodeIsDrainedForRecoveringAfterTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ann, bob = 1001, 1002
		missing := missingUsers{ann: true}
		u := users{names: missing}
		drains := func(uid uint32) bool {
			job := &core.Job{Spec: &core.JobSpec{User: "name", UID: uid}}
			report := core.JobReport{State: core.JobFailed, Message: "unknown user", UnknownUser: true}
			return u.classify(state.New().View(), "n1", job, report).Drain != ""
		}
		if drains(ann) || !drains(bob) {
			t.Error("while one user is missing on the leader, only the other's job should drain a node")
		}
		delete(missing, ann)
		time.Sleep(outageAftermath - time.Second)
		if drains(ann) || drains(bob) {
			t.Error("a node was drained just after the outage")
		}
		time.Sleep(time.Second)
		if !drains(ann) {
			t.Error("no node is drained long after the outage")
		}
	})
}
