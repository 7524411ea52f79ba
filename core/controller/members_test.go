package controller

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// memberCalled returns what a controller knows of a member, nil if it is none.
func memberCalled(c *Controller, name string) *wire.MemberStatus {
	list := members{c}.Members()
	i := slices.IndexFunc(list, func(m *wire.MemberStatus) bool { return m.GetName() == name })
	if i < 0 {
		return nil
	}
	return list[i]
}

func TestControllerThatOnlyJoinsWaitsForTheOperator(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	leader, client := run(t, func(c *config.Config) {
		c.Raft.StabilizationTime, c.Raft.CleanupDeadAfter = time.Hour, 5*time.Second // a busy machine is silent for a second
	})
	waiting, stop := launch(t, func(c *config.Config) { c.Name, c.Raft.JoinOnly = "ctl-2", true })
	until(t, "the controller says what it waits for", func() bool {
		return waiting.probe.Ready() == "joining" && strings.Contains(strings.Join(waiting.status().GetWarnings(), "\n"), "raft.join_only")
	})
	added, err := client.AddMember(t.Context(), waiting.listeners.Raft.Addr().String())
	if err != nil || added.GetName() != "ctl-2" || added.GetRole() != "non-voter" {
		t.Fatalf("added %v: %v", added, err)
	}
	until(t, "the controller is ready", func() bool { return waiting.probe.Ready() == "ok" })
	until(t, "the leader knows where it serves", func() bool {
		m := memberCalled(leader, "ctl-2")
		return m.GetApiAddress() == waiting.APIAddress() && m.GetVersion() == "test" && m.GetLastContact() != nil
	})
	until(t, "the non-voter knows the leader", func() bool { return memberCalled(waiting, "ctl-1").GetRole() == "leader" })
	if m := memberCalled(waiting, "ctl-1"); m.GetHealth() != "unknown" {
		t.Errorf("a non-voter says of the leader: %v", m)
	}

	stop()
	until(t, "the leader removes who is silent", func() bool { return memberCalled(leader, "ctl-2") == nil })
}
