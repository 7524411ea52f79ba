package api

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

func TestSubmissionRecordsItsUsersGroupsOrWaits(t *testing.T) {
	const own, lab, forged = ownerUID, 500, 6
	for name, c := range map[string]struct {
		arrange func(*fakeNames)
		want    []uint32
		code    core.Code
	}{
		"listed": {
			arrange: func(n *fakeNames) { n.groups.set(own, []uint32{own, lab}, nil) },
			want:    []uint32{own, lab},
		},
		"last known": {
			arrange: func(n *fakeNames) { n.groups.set(own, []uint32{own, lab}, nameservice.ErrNoAnswer) },
			want:    []uint32{own, lab},
		},
		"a short list": {
			arrange: func(n *fakeNames) { n.vanished, n.vanishedIDs = errNoSuchUser, []uint32{lab} },
			want:    []uint32{own, lab},
		},
		"no account": {arrange: func(n *fakeNames) { n.fail("alice", own, account{}, errNoSuchUser) }},
		"a hang": {
			arrange: func(n *fakeNames) { n.groups.set(own, nil, nameservice.ErrNoAnswer) },
			code:    "account_unavailable",
		},
		"an account that has vanished": {
			arrange: func(n *fakeNames) { n.groups.set(own, nil, errNoSuchUser) },
			code:    "account_unavailable",
		},
	} {
		f := newFixture(t)
		f.register("n1")
		c.arrange(f.server.fakeNames())
		job := jobWith()
		job.Payload.Groups = []uint32{forged}
		answer, err := ask(asAlice, jobService{f.server}.Submit, submitting(job))
		coded(t, name, err, c.code)
		if err == nil {
			sameList(t, name, f.view().Payload(core.JobID(answer.GetIds()[0])).Groups, c.want...)
		}
	}
}

func TestRefusalNamesTheGroupThatFails(t *testing.T) {
	f := newFixture(t)
	f.respecify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "class"}}
		s.Partitions[0].Allow.Groups = []string{"students"}
	})
	f.server.fakeNames().gids.set("students", nameservice.Group{}, nameservice.ErrNoAnswer)
	if err := f.server.checkGroups(f.view(), new(jobWith().Spec)); err == nil || !strings.Contains(err.Error(), `group "students"`) {
		t.Errorf("got %v", err)
	}
}
