package api

import (
	"context"
	"os/user"
	"strconv"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func (r *replica) respecify(change func(*core.ClusterSpec)) {
	spec, seen := r.store.View().Spec()
	change(&spec)
	r.must(core.ReplaceSpec{Spec: spec, Seen: seen, By: "root"})
}

func (r *replica) drafterAs(id identity) commandBuilder {
	return commandBuilder{r.server, r.store.View(), id}
}

func TestOnlyRootAdoptsJobsUnderAnyIdentity(t *testing.T) {
	r, _ := populated(t, "")
	daemon, err := user.Lookup("daemon")
	if err != nil {
		t.Fatal(err)
	}
	uid, _ := strconv.Atoi(daemon.Uid)
	gid, _ := strconv.Atoi(daemon.Gid)
	var admin, root identity
	admin.Role, root.Role, root.SubmitsForAnyone = core.RoleAdmin, core.RoleAdmin, true
	for name, c := range map[string]struct {
		caller   identity
		user     string
		uid, gid int
		want     core.Code
	}{
		"an admin, as the user is":  {admin, "daemon", uid, gid, ""},
		"an admin, with root's ID":  {admin, "daemon", 0, gid, "adopted_owner_differs"},
		"an admin, in root's group": {admin, "daemon", uid, 0, "adopted_owner_differs"},
		"an admin, for root":        {admin, "root", 0, 0, "submit_for_superuser"},
		"a user":                    {identity{}, "daemon", uid, gid, "submit_for_other_needs_admin"},
		"root, for root":            {root, "root", 0, 0, ""},
	} {
		job := sleepJob(uint32(c.uid))
		job.Spec.User, job.Spec.GID = c.user, uint32(c.gid)
		if err := r.drafterAs(c.caller).draftAdopted(&job); core.CodeOf(err) != c.want || err != nil && c.want == "" {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestClaimedGroupsAreDroppedForAUserInNone(t *testing.T) {
	r, _ := populated(t, "")
	r.respecify(func(s *core.ClusterSpec) { s.Partitions[0].Allow.Groups = []string{"root"} })
	job := sleepJob(65534)
	job.Spec.GID, job.Spec.Terms = 65534, &core.Terms{Groups: "root"}
	if r.drafterAs(identity{}).normalizeJob(&job); job.Spec.On().Groups != "" {
		t.Errorf("the job keeps the groups %q", job.Spec.On().Groups)
	}
}

func TestTimeLimitsAreRoundedUnlessAProgramSetsThem(t *testing.T) {
	for name, c := range map[string]struct {
		options     []string
		limit, want time.Duration
	}{
		"seconds":           {[]string{"time"}, 61 * time.Second, 2 * time.Minute},
		"whole minutes":     {[]string{"time"}, time.Minute, time.Minute},
		"no limit":          {[]string{}, core.Unlimited, core.Unlimited},
		"a program's exact": {nil, time.Second, time.Second},
	} {
		r, _ := populated(t, "")
		job := sleepJob(ownerUID)
		job.Options, job.Spec.TimeLimit = c.options, c.limit
		if r.drafterAs(identity{}).normalizeJob(&job); job.Spec.TimeLimit != c.want {
			t.Errorf("%s: %s, want %s", name, job.Spec.TimeLimit, c.want)
		}
	}
}

type plotter struct{ StepManagers }

func (plotter) UsageSeries(context.Context, *core.Job) ([]*wire.UsageSeries, []string, error) {
	return []*wire.UsageSeries{{}}, nil, nil
}

func TestUsagePlotsAreAsPrivateAsTheirJob(t *testing.T) {
	for others, want := range map[string]core.Code{"": "", core.OthersHidden: "job_private"} {
		r, id := populated(t, others)
		r.server.config.Steps = &StepConfig{Managers: plotter{}}
		other := access{rules: r.store.View().Rules()}
		other.User, other.UID, other.Role = "eve", 7003, core.RoleUser
		series, _, err := stepService{server: r.server}.usageSeries(t.Context(), id, other)
		if core.CodeOf(err) != want || (len(series) > 0) != (want == "") {
			t.Errorf("others_jobs = %q: %d series, %v", others, len(series), err)
		}
	}
}
