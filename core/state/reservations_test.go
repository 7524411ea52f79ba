package state

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// newReservingReplica has the reservations a on n1 and b on n2 for the usual user, which end in an hour.
func newReservingReplica(t *testing.T, level uint32) *replica {
	r := newReplica(t)
	r.Reach(level)
	for _, name := range []string{"n1", "n2", "n3"} {
		r.addNode(name, 4, 0)
	}
	r.specify(func(s *core.ClusterSpec) {
		for _, pair := range [][2]string{{"a", "n1"}, {"b", "n2"}} {
			s.Reservations = append(s.Reservations, core.Reservation{
				Name: pair[0], Nodes: pair[1], Users: []string{job().User}, ShortenJobs: true,
				Start: r.now.Truncate(time.Second), End: r.now.Truncate(time.Second).Add(time.Hour),
			})
		}
	})
	return r
}

func inReservations(list string) func(*core.JobSpec) {
	return func(s *core.JobSpec) { s.TimeLimit, s.Terms = time.Minute, &core.Terms{Reservation: list} }
}

func TestJobStartsInOneOfItsReservations(t *testing.T) {
	r := newReservingReplica(t, feature.ReservationLists)
	id := r.submit(job(inReservations("a,b")))[0]
	want(t, "refused starts outside", len(r.plan(core.Start{Job: id, Nodes: []string{"n3"}}).Refused), 1)
	want(t, "while it waits", r.View().Job(id).Spec.On().Reservation, "a,b")
	r.mustStart(id, "n2")
	want(t, "once it runs", r.View().Job(id).Spec.On().Reservation, "b")
	want(t, "a list for a running job", r.updateAs(nil, id, core.JobChanges{Reservation: new("a,b")}), "reservations_of_running_job")
}

func TestListsAndRootsAccessNeedTheirLevel(t *testing.T) {
	as := func(name string, uid uint32) func(*core.JobSpec) {
		return func(s *core.JobSpec) { s.User, s.UID = name, uid }
	}
	for name, c := range map[string]struct {
		spec          core.JobSpec
		before, since core.Code
	}{
		"a list":              {job(inReservations("a,b")), "reservation_not_found", ""},
		"root":                {job(inReservations("a"), as("root", 0)), "reservation_denied", ""},
		"only its name":       {job(inReservations("a"), as("root", 7)), "reservation_denied", "reservation_denied"},
		"a claim to its mark": {job(inReservations("a"), as("eve", 7), func(s *core.JobSpec) { s.SetOmitted(core.OmittedReservationAccess) }), "reservation_denied", "reservation_denied"},
	} {
		for level, code := range map[uint32]core.Code{feature.ReservationLists - 1: c.before, feature.ReservationLists: c.since} {
			refusal, _ := newReservingReplica(t, level).apply(submission("k", c.spec))[0].(error)
			want(t, name, core.CodeOf(refusal), code)
		}
	}
}

func TestJobEndsWithItsShortenedReservation(t *testing.T) {
	for limit, left := range map[time.Duration]time.Duration{time.Minute: time.Minute, 50 * time.Minute: 10 * time.Minute} {
		r := newReservingReplica(t, feature.ReservationEnds)
		id := r.submit(job(inReservations("a"), func(s *core.JobSpec) { s.TimeLimit = limit }))[0]
		r.mustStart(id, "n1")
		r.specify(func(s *core.ClusterSpec) {
			s.Reservations = slices.Clone(s.Reservations)
			s.Reservations[0].End = s.Reservations[0].Start.Add(10 * time.Minute)
		})
		want(t, "time limit", r.View().Job(id).Spec.TimeLimit.Round(time.Minute), left)
	}
}

func TestJobWithoutALimitEndsWithTheReservationThatItJoins(t *testing.T) {
	r := newReservingReplica(t, feature.ReservationEnds)
	id := r.submit(job(func(s *core.JobSpec) { s.TimeLimit = core.Unlimited }))[0]
	r.mustStart(id, "n3")
	want(t, "refusal", r.updateAs(nil, id, core.JobChanges{Reservation: new("a")}), "")
	want(t, "time limit", r.View().Job(id).Spec.TimeLimit.Round(time.Minute), time.Hour)
}

func TestRunningJobKeepsAReservationThatIsRequired(t *testing.T) {
	for code, require := range map[core.Code]func(*core.ClusterSpec){
		"":                            func(*core.ClusterSpec) {},
		"partition_needs_reservation": func(s *core.ClusterSpec) { s.Partitions[0].RequiresReservation = true },
		"qos_requires_reservation":    func(s *core.ClusterSpec) { s.QOS = []core.QOS{{Name: "booked", RequiresReservation: true}} },
	} {
		r := newReservingReplica(t, feature.ReservationLists)
		r.specify(require)
		id := r.submit(job(inReservations("a"), func(s *core.JobSpec) { s.QOS = "booked" }))[0]
		r.mustStart(id, "n1")
		want(t, "another one", r.updateAs(nil, id, core.JobChanges{Reservation: new("b")}), "")
		want(t, "none", r.updateAs(nil, id, core.JobChanges{Reservation: new("")}), code)
	}
}

func TestReleaseTakesAJobOutOfEndedReservations(t *testing.T) {
	for level, left := range map[uint32][3]string{
		feature.EndedReservations - 1: {"a,b", "a,b", "a,b"},
		feature.EndedReservations:     {"a,b", "b", ""},
	} {
		r := newReservingReplica(t, level)
		id := r.submit(job(inReservations("a,b")))[0]
		released := func() string {
			must(one[core.Controlled](r, core.ReleaseJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "ann"}).Errors[0])
			return r.View().Job(id).Spec.On().Reservation
		}
		want(t, "while both last", released(), left[0])
		r.specify(func(s *core.ClusterSpec) { s.Reservations = s.Reservations[1:] })
		want(t, "after one was deleted", released(), left[1])
		r.now = r.now.Add(2 * time.Hour)
		want(t, "after the other has ended", released(), left[2])
		started := r.plan(core.Start{Job: id, Nodes: []string{"n3"}}).Started
		want(t, "it starts elsewhere", len(started) == 1, left[2] == "")
	}
}
