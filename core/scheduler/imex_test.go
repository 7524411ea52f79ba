package scheduler_test

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/backfill"
)

func (c *cluster) giveChannels(name string, count uint32) {
	c.must(core.RegisterNode{Name: name, Agent: "agent", Capacity: size(8, 0), IMEXChannels: count})
}

func (c *cluster) wantChannels(ids []core.JobID, want ...uint32) {
	c.t.Helper()
	var got []uint32
	for _, id := range ids {
		got = append(got, c.job(id).PlacedBy().IMEXChannel)
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("jobs %v have the channels %v, want %v", ids, got, want)
	}
}

func TestNoTwoRunningJobsShareAnIMEXChannel(t *testing.T) {
	c := newCluster(t, size(8, 0), size(8, 0))
	s := c.firstFitScheduler()
	older := c.submit(8) // it has channel 1 by its ID
	c.cycles(s, 1)
	c.giveChannels("n1", 4)
	c.giveChannels("n2", 4)
	ids := []core.JobID{c.submit(1), c.submit(1), c.submit(1), c.submit(1)}
	c.cycles(s, 2)
	c.wantChannels(ids, 2, 3, 0, 0)
	if e := s.Explain(c.job(ids[2])); e.Message != "IMEX channels: no IMEX channel is free: running jobs have channels 1 to 3" {
		t.Errorf("explained as %s: %s", e.Reason, e.Message)
	}

	c.end(ids[1])
	c.cycles(s, 2)
	c.wantChannels(ids[2:], 3, 0)
	c.end(older)
	c.cycles(s, 2)
	c.wantChannels(ids[3:], 1)

	plain := c.submit(1)
	c.register("n3", size(8, 0))
	c.cycles(s, 2)
	c.onNodes(plain, "n3")
	c.wantChannels([]core.JobID{plain}, 0)
}

func TestComponentsShareAnIMEXChannelThatAllTheirNodesHave(t *testing.T) {
	c := newHetCluster(t, 2, func(*core.ClusterSpec) {})
	c.giveChannels("n1", 2048)
	c.giveChannels("n2", 2)
	c.submit(1, func(spec *core.JobSpec) { spec.Hold = true })
	leader := c.submitHet(func(*core.JobSpec) {}, func(*core.JobSpec) {})
	c.cycles(c.sharing(backfill.Options{}), 2)
	c.wantChannels([]core.JobID{leader, leader + 1}, 1, 1)
}
