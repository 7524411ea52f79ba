package api

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestJobIsHiddenOnlyIfAllItsPartitionsAre(t *testing.T) {
	f := newFixture(t)
	f.server.fakeNames().gids.set("lab", labGroup(ownerUID), nil)
	f.respecify(func(s *core.ClusterSpec) {
		s.Partitions = append(s.Partitions, core.Partition{Name: "lab", Allow: core.Access{Groups: []string{"lab"}}})
	})
	sameList(t, "hidden from a member", f.server.hiddenPartitions(f.view(), asAlice))
	sameList(t, "from another user", f.server.hiddenPartitions(f.view(), asBob), "lab")
	for name, c := range map[string]struct {
		own, several string
		state        core.JobState
		listed       int
	}{
		"in a visible one":     {"main", "", core.JobRunning, 1},
		"in a hidden one":      {"lab", "", core.JobPending, 0},
		"waits for either":     {"lab", "lab,main", core.JobPending, 1},
		"runs in a hidden one": {"lab", "lab,main", core.JobRunning, 0},
	} {
		job := &core.Job{State: c.state, Spec: &core.JobSpec{Partition: c.own, Terms: &core.Terms{Partitions: c.several}}}
		same(t, name, len(withoutHidden([]*core.Job{job}, []string{"lab"})), c.listed)
	}
}
