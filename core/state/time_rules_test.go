package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// timedSite returns a cluster with the partitions main, of 4 hours, and short, of 2.
func timedSite(t *testing.T, change func(*core.ClusterSpec)) *replica {
	r := newReplica(t)
	r.addNode("n1", 8, 8000)
	r.specify(func(s *core.ClusterSpec) {
		s.Licenses, s.QOS = "lic:3", []core.QOS{{Name: "normal"}}
		s.Accounts = []core.Account{{Name: "lab", DefaultQOS: "normal"}}
		s.Users = []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "lab"}}}}
		s.Partitions = []core.Partition{
			{Name: "main", Default: true, MaxTime: core.Duration(4 * time.Hour)}, {Name: "short", MaxTime: core.Duration(2 * time.Hour)},
		}
		change(s)
	})
	return r
}

func untimed(s *core.JobSpec) { s.TimeLimit = core.Unlimited }

func wallOf(limit time.Duration) func(*core.ClusterSpec) {
	return func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "normal", Limits: core.Limits{PerJob: core.Bounds{Wall: core.Duration(limit)}}}}
	}
}

// standing returns the reason for which a job could not start on an idle cluster.
func (r *replica) standing(id core.JobID) core.Reason {
	spec := r.View().Job(id).Spec
	return r.View().Rules().Class(cluster.KeyOf(spec)).Standing(spec, 1).Reason
}

func (r *replica) updateAs(owner *uint32, id core.JobID, c core.JobChanges) core.Code {
	jobs := core.JobSelection{Refs: []core.JobRef{whole(id)}, Owner: owner}
	return core.CodeOf(one[core.Controlled](r, core.UpdateJobs{JobSelection: jobs, Changes: c, By: "ann"}).Errors[0])
}

func TestDefaultTimeLimitUnderLimitsOnMinutes(t *testing.T) {
	for name, test := range map[string]struct {
		waits      bool
		standard   time.Duration // of main
		minutes    core.Amounts
		partitions string
		limit      time.Duration // 0: refused
		reason     core.Reason
	}{
		"derived":                   {minutes: "cpu=100", limit: 100 * time.Minute},
		"default within the limit":  {standard: time.Hour, minutes: "cpu=100", limit: time.Hour},
		"default above the limit":   {standard: 2 * time.Hour, minutes: "cpu=100"},
		"above max_time":            {minutes: "cpu=300"},
		"above max_time of one":     {minutes: "cpu=130", partitions: "short,main", limit: 130 * time.Minute},
		"no flag and no default":    {waits: true, minutes: "cpu=300", limit: 4 * time.Hour, reason: "QOSMaxCpuMinutesPerJobLimit"},
		"no flag, another resource": {waits: true, minutes: "gres/gpu=1", limit: 4 * time.Hour},
		"no flag, with a default":   {waits: true, standard: time.Hour, minutes: "cpu=300", limit: time.Hour},
	} {
		r := timedSite(t, func(s *core.ClusterSpec) {
			s.Partitions[0].TimeLimit = core.Duration(test.standard)
			s.QOS[0].DenyOnLimit, s.QOS[0].Limits.PerJob.Minutes = new(!test.waits), test.minutes
		})
		spec := job(untimed)
		if test.partitions != "" {
			among(test.partitions)(&spec)
		}
		if test.limit == 0 {
			r.refused(core.Denied, submission(name, spec))
			continue
		}
		id := r.submit(spec)[0]
		want(t, name, r.View().Job(id).Spec.TimeLimit, test.limit)
		want(t, name, r.standing(id), test.reason)
	}
}

func TestDerivedTimeLimitFollowsTheLimits(t *testing.T) {
	r := timedSite(t, func(*core.ClusterSpec) {})
	jobs := r.submit(job(untimed), job(func(s *core.JobSpec) { s.TimeLimit = 4 * time.Hour }))
	for _, step := range [][2]time.Duration{{90 * time.Minute, 90 * time.Minute}, {0, 4 * time.Hour}} {
		r.specify(wallOf(step[0]))
		want(t, "the derived limit", r.View().Job(jobs[0]).Spec.TimeLimit, step[1])
		want(t, "the requested limit", r.View().Job(jobs[1]).Spec.TimeLimit, 4*time.Hour)
	}
}

func TestOperatorsTimeLimitOverridesWallLimits(t *testing.T) {
	r := timedSite(t, func(s *core.ClusterSpec) {
		wallOf(30 * time.Minute)(s)
		s.Accounts[0].Limits.Budget = "wall=40"
	})
	id, owner := r.submit(job(func(s *core.JobSpec) { s.SetOmitted(core.OmittedWallLimits) }))[0], new(uint32)
	const tooLong core.Reason = "QOSMaxWallDurationPerJobLimit"
	want(t, "a submission that claims the exemption", r.standing(id), tooLong)
	want(t, "the operator's update", r.updateAs(nil, id, core.JobChanges{TimeLimit: new(5 * time.Hour)}), "")
	want(t, "the reason after it", r.standing(id), "")
	want(t, "the owner's move", r.updateAs(owner, id, core.JobChanges{Partition: new("short")}), "partition_time_limit")
	want(t, "the owner's update", r.updateAs(owner, id, core.JobChanges{TimeLimit: new(time.Hour)}), "")
	want(t, "the reason after that", r.standing(id), tooLong)
	r.updateAs(nil, id, core.JobChanges{TimeLimit: new(time.Hour)})
	want(t, "the reason after an update without a change", r.standing(id), tooLong)
	r.updateAs(nil, id, core.JobChanges{TimeLimit: new(2 * time.Hour)})
	r.mustStart(id, "n1")
}

func TestPartitionClosesToPendingJobs(t *testing.T) {
	for _, closed := range []core.Partition{{RequiresReservation: true}, {Allow: core.Access{Groups: []string{"lab"}}}} {
		r := timedSite(t, func(*core.ClusterSpec) {})
		id := r.submit(job(func(s *core.JobSpec) { s.UID = 7 }))[0]
		closed.Name, closed.Default = "main", true
		r.specify(func(s *core.ClusterSpec) { s.Partitions[0] = closed })
		want(t, "the reason", r.standing(id), core.ReasonPartitionConfig)
		want(t, "starts", len(r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Started), 0)
	}
}

func TestListWithAReservedPartitionIsRefused(t *testing.T) {
	r := timedSite(t, func(s *core.ClusterSpec) { s.Partitions[1].RequiresReservation = true })
	r.refused(core.Denied, submission("list", job(among("main,short"))))
	r.refused(core.Denied, submission("reversed", job(among("short,main"))))
}

func TestReservedLicensesStayFreeWhileTheyAreUsed(t *testing.T) {
	r := timedSite(t, func(*core.ClusterSpec) {})
	now := r.View().Time().Truncate(time.Second)
	r.specify(func(s *core.ClusterSpec) {
		s.Reservations = []core.Reservation{{Name: "r", Start: now, End: now.Add(9 * time.Hour), Users: []string{"ann"}, Licenses: "lic:2"}}
	})
	asks := func(terms core.Terms) core.JobID { return r.submit(job(func(s *core.JobSpec) { s.Terms = &terms }))[0] }
	r.mustStart(asks(core.Terms{Licenses: "lic:2", Reservation: "r"}), "n1")
	want(t, "starts", len(r.plan(core.Start{Job: asks(core.Terms{Licenses: "lic:1"}), Nodes: []string{"n1"}}).Started), 0)
}

func TestRunningJobJoinsAReservation(t *testing.T) {
	r := timedSite(t, func(*core.ClusterSpec) {})
	id, owner := r.mustStart(r.submit(job(func(s *core.JobSpec) { s.TimeLimit = 4 * time.Hour }))[0], "n1"), new(uint32)
	now := r.View().Time().Truncate(time.Second)
	booked := func(name, user string, start, repeat time.Duration) core.Reservation {
		return core.Reservation{
			Name: name, Users: []string{user}, Licenses: "lic:1", ShortenJobs: true,
			Start: now.Add(start), End: now.Add(start + time.Hour), Repeat: core.Duration(repeat),
		}
	}
	r.specify(func(s *core.ClusterSpec) {
		s.Users = append(s.Users, core.User{Name: "bob", Accounts: []core.Membership{{Account: "lab"}}})
		s.Reservations = []core.Reservation{
			booked("later", "ann", time.Hour, 0), booked("theirs", "bob", 0, 0), booked("daily", "ann", -2*time.Hour, 24*time.Hour),
		}
	})
	for name, code := range map[string]core.Code{
		"later": "", "theirs": "reservation_denied", "none": "reservation_not_found", "daily": "reservation_not_begun",
	} {
		want(t, name, r.updateAs(owner, id, core.JobChanges{Reservation: &name}), code)
	}
	spec := r.View().Job(id).Spec
	want(t, "the reservation", spec.On().Reservation, "later")
	want(t, "the time limit", spec.TimeLimit.Round(time.Minute), 2*time.Hour)
}
