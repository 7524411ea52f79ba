package api

import (
	"context"
	"os"
	"os/user"
	"slices"
	"strconv"
	"testing"

	"github.com/rowelhq/rowel/core"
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
		submitted, err := r.local().Submit(t.Context(), NewRequestKey(), []core.Submission{job})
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
	submitted, err := r.local().Submit(t.Context(), NewRequestKey(), []core.Submission{job})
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
		spec.Slurm.Strict, spec.Partitions[0].Allow.Groups = true, []string{step.allowed}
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
