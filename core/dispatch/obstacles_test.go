package dispatch_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/wire"
)

const missingUID = 3_999_999_123

var (
	userNotFound = core.JobReport{State: core.JobFailed, Message: "unknown user", UnknownUser: true}
	ranWell      = core.JobReport{State: core.JobCompleted, Usage: core.Usage{MaxRSS: 1}}
)

// startAs starts a user's job on a node.
func (r *room) startAs(user, node string) core.JobID {
	spec := *r.job(r.submit(1)).Spec
	spec.User, spec.UID = user, missingUID
	jobs := []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}}
	id := r.apply(core.SubmitJobs{RequestKey: rand.Text(), Jobs: jobs}).(core.Submitted).Jobs[0]
	r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: id, Nodes: []string{node}}}}})
	return id
}

// runAs also ends it with a report.
func (r *room) runAs(user, node string, report core.JobReport) *core.Job {
	a := r.connect(node, "a")
	report.Job = r.startAs(user, node)
	a.reportAt(time.Now(), report)
	return r.job(report.Job)
}

func (r *room) expectAvoided(t *testing.T, user, want string) {
	t.Helper()
	table, got := r.AvoidedNodes(), ""
	if table.Edition() != 0 {
		for _, nodes := range table.For(avoid.User{Name: user, UID: missingUID}) {
			got += strings.Join(nodes.Names, ",")
		}
	}
	if got != want {
		t.Errorf("%s avoids %q, want %q", user, got, want)
	}
}

func (a *agent) repeat(obstacles *wire.LaunchObstacles, heartbeats int) {
	for range heartbeats {
		a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Heartbeat{Heartbeat: &wire.Heartbeat{Obstacles: obstacles}}})
		time.Sleep(5 * time.Second)
	}
}

func TestUnknownUserCostsOthersNoNode(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.runAs("ann", "n0", ranWell)
		for _, node := range []string{"n1", "n2", "n3", "n4"} {
			job := r.runAs("ann", node, userNotFound)
			if job.State != core.JobPending || job.FailedStarts > 0 || r.View().Node(node).Drain {
				t.Errorf("the job is %s after %d failed starts, and its node %s", job.State, job.FailedStarts, r.View().Node(node).State())
			}
		}
		r.expectAvoided(t, "ann", "n1,n2,n3,n4")
		r.expectAvoided(t, "bob", "")
	})
}

func TestJobOfAUIDWithoutAnyAccountFails(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		const user = "3999999123"
		if job := r.runAs(user, "n1", userNotFound); job.State != core.JobFailed {
			t.Errorf("the job is %s", job.State)
		}
		r.connect("n1", "a").repeat(&wire.LaunchObstacles{MissingUsers: []*wire.JobUser{{Uid: missingUID, Name: user}}}, 1)
		r.expectAvoided(t, user, "")

		r.runAs(user, "n2", ranWell)
		r.runAs(user, "n1", userNotFound)
		r.expectAvoided(t, user, "n1")
	})
}

func TestNodeIsAvoidedWhileItsHeartbeatsSaySo(t *testing.T) {
	for _, obstacles := range []*wire.LaunchObstacles{{SpoolHangs: true}, {MissingUsers: []*wire.JobUser{{Uid: missingUID, Name: "ann"}}}} {
		inRoom(t, func(t *testing.T, r *room) {
			a := r.connect("n1", "a")
			a.repeat(obstacles, 20)
			a.repeat(nil, 1)
			r.expectAvoided(t, "ann", "n1")
			a.repeat(nil, 1)
			r.expectAvoided(t, "ann", "")
		})
	}
}

func TestNodeReportsABoundedNumberOfUsers(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		many := slices.Repeat([]*wire.JobUser{{Uid: missingUID, Name: "ann"}}, avoid.MaxUsers)
		r.connect("n1", "a").repeat(&wire.LaunchObstacles{MissingUsers: append(many, &wire.JobUser{Uid: missingUID, Name: "bob"})}, 1)
		r.expectAvoided(t, "ann", "n1")
		r.expectAvoided(t, "bob", "")
	})
}
