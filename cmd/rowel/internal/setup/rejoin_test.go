package setup

import (
	"context"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/test/testenv"
)

// joinedNode returns the node n1 of a cluster with two controllers, and the API addresses of the leader and the follower.
func joinedNode(t *testing.T) (node *testHost, addresses []string) {
	testenv.Slow(t)
	t.Parallel()
	first, second, node := newTestHost(t, "ctl"), newTestHost(t, "ctl-2"), newTestHost(t, "n1")
	invitations, err := first.found(t, map[string][]string{Controller: {second.name}})
	must(t, err)
	must(t, second.join(t, invitations[0], Controller))
	at := slices.IndexFunc(invitations, func(v Invitation) bool { return v.As == Node })
	must(t, node.join(t, invitations[at], Node))
	return node, []string{first.addresses[0], second.addresses[0]}
}

func (h *testHost) edit(old, replacement string) {
	text, err := os.ReadFile(h.path(configName))
	must(h.t, err)
	if !strings.Contains(string(text), old) {
		h.t.Fatalf("no %q in:\n%s", old, text)
	}
	must(h.t, os.WriteFile(h.path(configName), []byte(strings.Replace(string(text), old, replacement, 1)), 0o644))
}

func TestEveryControllerKnowsWhetherANodeIsConnected(t *testing.T) {
	node, addresses := joinedNode(t)
	m := node.machine(Node)
	must(t, m.open())
	for _, want := range []bool{true, false} {
		for _, address := range addresses {
			m.cluster = Cluster{Addresses: []string{address}}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second) // less than health.down_after
			err := m.await(ctx, agentUnit, func() error {
				setup, err := m.ask(ctx)
				if err != nil {
					return err
				}
				return holds(setup.GetConnected() == want)
			})
			cancel()
			if err != nil {
				t.Errorf("%s does not say connected=%t: %v", address, want, err)
			}
		}
		node.stop(agentUnit, syscall.SIGKILL)
	}
}

func TestJoinReplacesOnlyControllersThatCannotBeReached(t *testing.T) {
	node, addresses := joinedNode(t)
	controllers := func() []string {
		c, err := config.Load(node.path(configName))
		must(t, err)
		return c.Agent.Controllers
	}
	rejoinWith := func(address string) []string {
		node.edit(`"`+strings.Join(controllers(), `", "`)+`"`, `"`+address+`"`)
		must(t, node.join(t, Invitation{Address: addresses[0]}, Node))
		return controllers()
	}
	own := addresses[1] // an administrator's choice, as for a second network
	if got := rejoinWith(own); !slices.Equal(got, []string{own}) {
		t.Errorf("an address that works is replaced by %v", got)
	}
	if got := rejoinWith("127.0.0.1:1"); !slices.Contains(got, addresses[0]) {
		t.Errorf("after the controllers have moved, the agent has %v", got)
	}
}

func TestRefusedTokenLeavesNoKey(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	first, node := newTestHost(t, "ctl"), newTestHost(t, "n9")
	invitations, err := first.found(t, map[string][]string{Node: {"n2"}})
	must(t, err)
	if err := node.join(t, invitations[0], Node); err == nil {
		t.Fatal("the token of n[1-2] admits another name")
	}
	if files, _ := os.ReadDir(node.path(tlsName)); len(files) > 0 {
		t.Errorf("it leaves %v", files)
	}
}
