package api

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"
	"testing"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/state"
)

func TestPartitionsAdmitJobsByUnixGroup(t *testing.T) {
	r := alone(t, false)
	uid, gid := os.Getuid(), os.Getgid()
	if uid == 0 { // root needs no group, and may submit for others
		uid, gid = 65534, 65534
	}
	own, err := user.LookupGroupId(strconv.Itoa(gid))
	if err != nil {
		t.Fatal(err)
	}
	partitions := []core.Partition{{Name: "main", Default: true}}
	apply := func(more ...core.Partition) {
		partitions = append(partitions, more...)
		_, seen := r.store.View().Spec()
		r.must(core.ReplaceSpec{Spec: core.ClusterSpec{Partitions: slices.Clone(partitions)}, Seen: seen, By: "root"})
	}
	submit := func(partition string) (core.JobID, error) {
		job := sleepJob(uint32(uid))
		job.Spec.GID, job.Spec.Partition, job.Spec.Terms = uint32(gid), partition, &core.Terms{Groups: "no-such-group"}
		submitted, err := r.local().Submit(t.Context(), apiclient.NewRequestKey(), []core.Submission{job})
		if err != nil {
			return 0, err
		}
		return submitted.Jobs[0], nil
	}
	apply()
	early, err := submit("main") // before any group is named
	if err != nil {
		t.Fatal(err)
	}
	apply(core.Partition{Name: "ours", Allow: core.Access{Groups: []string{"no-such-group", own.Name}}},
		core.Partition{Name: "theirs", Allow: core.Access{Groups: []string{"no-such-group"}}},
		core.Partition{Name: "closed", Deny: core.Access{Groups: []string{own.Name}}})
	for partition, want := range map[string]core.Code{"ours": "", "theirs": "partition_lacks_group", "closed": "partition_denies_group"} {
		if _, err := submit(partition); core.CodeOf(err) != want {
			t.Errorf("a submission to %s gives %v, want %q", partition, err, want)
		}
		done, err := r.local().Update(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: early}}},
			core.JobChanges{Partition: &partition, Groups: new("no-such-group")})
		if err != nil || core.CodeOf(done.Errors[0]) != want {
			t.Errorf("a move to %s gives %v, %v, want %q", partition, done.Errors, err, want)
		}
	}
}

func TestPendingJobsFollowTheGroupsOfTheirPartition(t *testing.T) {
	r := alone(t, false)
	uid, gid := os.Getuid(), os.Getgid()
	if uid == 0 {
		uid, gid = 65534, 65534
	}
	own, err := user.LookupGroupId(strconv.Itoa(gid))
	if err != nil {
		t.Fatal(err)
	}
	job := sleepJob(uint32(uid))
	job.Spec.GID = uint32(gid)
	submitted, err := r.local().Submit(t.Context(), apiclient.NewRequestKey(), []core.Submission{job})
	if err != nil {
		t.Fatal(err)
	}
	id := submitted.Jobs[0]
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- r.server.WatchGroups(ctx) }()
	defer func() { stop(); <-stopped }()
	for _, step := range []struct {
		allowed, recorded string
		update            core.Code
	}{{own.Name, own.Name, ""}, {"no-such-group", "", "updated_but_kept_out"}} {
		spec, seen := r.store.View().Spec()
		spec.Partitions[0].Allow.Groups = []string{step.allowed}
		r.must(core.ReplaceSpec{Spec: spec, Seen: seen, By: "root"})
		for view := r.store.View(); view.Job(id).Spec.On().Groups != step.recorded; view = r.store.View() {
			<-view.Changed()
		}
		done, err := r.local().Update(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: id}}}, core.JobChanges{Comment: &step.allowed})
		if err != nil || core.CodeOf(done.Errors[0]) != step.update || r.store.View().Job(id).Spec.Comment != step.allowed {
			t.Errorf("an update under %s gives %v, %v", step.allowed, done.Errors, err)
		}
	}
}

func TestPartitionsAreHiddenFromUsersOnly(t *testing.T) {
	r := alone(t, false)
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Partitions: []core.Partition{
		{Name: "main", Default: true},
		{Name: "secret", Hidden: true},
		{Name: "theirs", Allow: core.Access{Groups: []string{"no-such-group"}}},
	}}})
	if hidden := r.server.hiddenPartitions(r.store.View(), identity{Role: core.RoleOperator}); hidden != nil {
		t.Errorf("hidden from an operator: %v", hidden)
	}
	hidden := r.server.hiddenPartitions(r.store.View(), identity{Role: core.RoleUser, UID: 65534, GID: 65534})
	if !slices.Equal(hidden, []string{"secret", "theirs"}) {
		t.Errorf("hidden from a user: %v", hidden)
	}
	listed := &core.Job{State: core.JobPending, Spec: &core.JobSpec{Partition: "secret", Terms: &core.Terms{Partitions: "secret,main"}}}
	if shown := withoutHidden([]*core.Job{{Spec: &core.JobSpec{Partition: "secret"}}, listed}, hidden); len(shown) != 1 || shown[0] != listed {
		t.Errorf("shown: %v", shown)
	}
}

func TestGroupsAreUnavailableUnlessTheUserNeverHadAnAccount(t *testing.T) {
	known := account{name: "alice", uid: ownerUID}
	for name, c := range map[string]struct {
		byName, byUID account
		err           error
		want          core.Code
	}{
		"no account":               {account{}, account{}, errNoSuchUser, ""},
		"the name has another UID": {account{name: "alice", uid: otherUID}, account{}, errNoSuchUser, ""},
		"the name was known":       {known, account{}, errNoSuchUser, "account_unavailable"},
		"the UID was known":        {account{}, known, errNoSuchUser, "account_unavailable"},
		"a slow name service":      {account{}, account{}, nameservice.ErrNoAnswer, "account_unavailable"},
	} {
		s := newFixture(t).server
		s.fakeNames().fail("alice", ownerUID, c.byUID, c.err)
		s.fakeNames().byName.set("alice", c.byName.user(), c.err)
		coded(t, name, errOf(s.inOwnGroup(new(jobWith().Spec))), c.want)
	}
}

// withLab adds a partition for the group lab, whose ID is 500.
func (f *fixture) withLab() {
	f.server.fakeNames().gids.set("lab", labGroup(500), nil)
	f.respecify(func(s *core.ClusterSpec) {
		s.Partitions = append(s.Partitions, core.Partition{Name: "lab", Allow: core.Access{Groups: []string{"lab"}}})
	})
}

func TestJobIsInItsOwnGroupAndInThoseOfItsUser(t *testing.T) {
	f := newFixture(t)
	f.withLab()
	f.server.fakeNames().groups.set(otherUID, []uint32{500}, nil)
	for _, c := range []struct {
		uid, gid uint32
		want     string
	}{{ownerUID, 1, ""}, {ownerUID, 500, "lab"}, {otherUID, 1, "lab"}} {
		same(t, fmt.Sprint(c), f.server.groupsOf(f.view(), &core.JobSpec{UID: c.uid, GID: c.gid}), c.want)
	}
	f.server.fakeNames().gids.set("lab", nameservice.Group{}, nameservice.ErrNoAnswer)
	coded(t, "a group that cannot be looked up", f.server.checkGroups(f.view(), new(jobWith().Spec)), "group_unavailable")
	f.server.fakeNames().gids.set("lab", labGroup(500), errNoSuchUser)
	coded(t, "a group that has just vanished", f.server.checkGroups(f.view(), new(jobWith().Spec)), "group_unavailable")
	f.server.fakeNames().gids.set("lab", nameservice.Group{}, errNoSuchUser)
	coded(t, "a group that was never seen", f.server.checkGroups(f.view(), new(jobWith().Spec)), "")
}

func TestUpdateRefreshesGroupsOnlyIfItMovesTheJob(t *testing.T) {
	plain, f, x := newFixture(t), newFixture(t), new("x")
	f.withLab()
	for changes, moves := range map[core.JobChanges]bool{
		{Partition: x}: true, {Reservation: x}: true, {Account: x}: true, {QOS: x}: true, {Name: x}: false,
	} {
		plain.server.refreshGroups(plain.view(), new(jobWith().Spec), &changes)
		same(t, "refreshed where no group is named", changes.Groups != nil, false)
		f.server.refreshGroups(f.view(), new(jobWith().Spec), &changes)
		same(t, fmt.Sprintf("%+v", changes), changes.Groups != nil, moves)
	}
}

func TestGroupsAreUpdatedOnlyWhereTheyHaveChangedAndMatter(t *testing.T) {
	f := newFixture(t)
	f.withLab()
	inLab := func(s *core.JobSpec) { s.Partition, s.Terms = "lab", &core.Terms{Groups: "lab"} }
	f.pending(withTerms(core.Terms{Groups: "lab"}))
	f.pending(inLab, func(s *core.JobSpec) { s.GID = 500 })
	left := f.pending(inLab)
	f.refuse = refusing[core.UpdateJobs]
	coded(t, "a log that fails", f.server.updateGroups(t.Context(), f.view()), injected)
	f.refuse = nil
	must(t, f.server.updateGroups(t.Context(), f.view()))
	same(t, "commands", len(f.proposed), 1)
	sameList(t, "jobs", f.proposed[0].(core.UpdateJobs).Refs, core.JobRef{ID: left})
}

func TestUpdatedJobThatIsKeptOutIsReported(t *testing.T) {
	f := newFixture(t)
	f.withLab()
	keptOut := func(partition string, in core.JobState) error {
		spec := jobWith(func(s *core.JobSpec) { s.Partition = partition }).Spec
		return f.server.keptOut(f.view(), &state.UpdatePreview{Jobs: []core.Job{{Spec: &spec, State: in}}})
	}
	coded(t, "a pending job", keptOut("lab", core.JobPending), "updated_but_kept_out")
	coded(t, "a finished job", keptOut("lab", core.JobFailed), "")
	coded(t, "a partition that is gone", keptOut("gone", core.JobPending), "")
	coded(t, "no job", f.server.keptOut(f.view(), &state.UpdatePreview{}), "")
}
