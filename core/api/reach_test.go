package api

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

func TestStatusNamesAgentsThatCannotReachARunningVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		members := []*wire.MemberStatus{
			{Name: "voter", ApiAddress: "v:1", Voter: true},
			{Name: "joining", ApiAddress: "j:1"},
			{Name: "down", ApiAddress: "d:1", Voter: true, Health: "unreachable"},
		}
		f.config.Members = &listedMembers{list: members}
		warned := func() string {
			var heads []string
			for _, warning := range f.server.reachWarnings() {
				head, _, _ := strings.Cut(strings.TrimPrefix(warning, "the agent on "), " at ")
				heads = append(heads, head)
			}
			return strings.Join(heads, "; ")
		}
		f.server.noteReach("n1", &wire.ControllerReach{Unreachable: []string{"v:1", "j:1", "d:1"}})
		f.server.noteReach("n2", &wire.ControllerReach{Unreachable: []string{"v:1"}})
		f.server.noteReach("n3", &wire.ControllerReach{Unreachable: []string{"v:1"}, Reached: []string{"voter"}})
		same(t, "at first", warned(), "n[1-2] cannot reach controller voter")
		members[1].Voter, members[2].Health = true, "ok"
		f.server.noteReach("n2", nil)
		same(t, "later", warned(), "n1 cannot reach controller voter; n1 cannot reach controller joining")
		time.Sleep(reachLife)
		same(t, "once the agent is silent", warned(), "")
	})
}
