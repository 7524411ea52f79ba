package api

import (
	"sync/atomic"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestStaleReadTriesTheLeaderOnlyIfPluginsOrderTheQueue(t *testing.T) {
	f, leader := newFixture(t), newFixture(t)
	leader.config.Insecure, leader.config.Forecast = true, estimating{}
	f.followFake(leader.handler())
	unknownOrder := func() string {
		return valueOf(ask(asAlice, jobService{f.server}.List, &wire.ListJobsRequest{Stale: true})).UnknownOrder
	}
	var asked atomic.Int32
	leader.config.Refuse = func(string) error { asked.Add(1); return nil }
	same(t, "without plugins", unknownOrder(), "")
	f.leads.Store(true)
	f.activate(core.PluginPolicy, "secretive")
	f.loseLeader()
	same(t, "with a policy", unknownOrder(), "secretive")
	ofKind(t, "a current read that fails", errOf(ask(asAlice, jobService{f.server}.List, &wire.ListJobsRequest{Ids: []uint64{9}})),
		core.NotFound)
	same(t, "requests to the leader", asked.Load(), 2)
	f.follows("ctl-2", deadAddress(t))
	same(t, "without a leader", unknownOrder(), "")
}
