package state

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func staticNodes(names, first string) core.NodeSpec {
	return core.NodeSpec{Nodes: names, Static: core.StaticNode{CPUs: 2, MemoryMiB: 10, State: first}}
}

func boot(name string) core.RegisterNode {
	return core.RegisterNode{Name: name, Agent: "a", Capacity: core.Resources{CPUs: 8, MemoryMiB: 80}}
}

func TestStaticNodeAppearsInItsFirstState(t *testing.T) {
	for _, first := range []string{"", core.FirstDrain, core.FirstDown, core.FirstFuture} {
		r := powered(t, core.Power{})
		declare := func(blocks ...core.NodeSpec) { r.specify(func(s *core.ClusterSpec) { s.Nodes = blocks }) }
		describe := func() string {
			n := r.View().Node("s1")
			return fmt.Sprint(n.Capacity.CPUs, n.Awaited(), n.Schedulable(), n.Drain, n.SetDown, n.Future)
		}
		state := fmt.Sprint(first != "", first == core.FirstDown, first == core.FirstFuture)
		declare(staticNodes("s[1-2]", first))
		want(t, first+" before its boot", describe(), "2 true false "+state)
		want(t, first+" is an outage", len(slices.Collect(r.View().Outages())) > 0, first != "")
		want(t, first+" is the reason", r.View().Node("s1").Why(), cmp.Or(first, core.NotRegistered))
		r.accepted(boot("s1"))
		want(t, first+" after its boot", describe(), fmt.Sprint("8 false ", first == "", " ", state))

		declare(staticNodes("s1", ""))
		want(t, first+" lasts", r.View().Node("s1").Drain, first == core.FirstDrain || first == core.FirstDown)
		want(t, "a node that was only declared", r.View().Node("s2") == nil, true)
		r.accepted(core.DrainNode{Name: "s1"})
		declare(staticNodes("s1", first))
		want(t, first+" applies once", r.View().Node("s1").Schedulable(), true)
	}
}

func TestDrainKeepsItsTimeAtTheFirstBoot(t *testing.T) {
	r := powered(t, core.Power{})
	r.specify(func(s *core.ClusterSpec) { s.Nodes = []core.NodeSpec{staticNodes("s[1-2]", "")} })
	since := r.View().Node("s1").ChangedAt.Add(-time.Hour)
	r.accepted(core.DrainNode{Name: "s1", Drain: true, Reason: "bad DIMM", By: "root", Since: since})
	r.accepted(boot("s1"))
	r.accepted(boot("s2"))
	want(t, "the time of the drain", r.View().Node("s1").ChangedAt, since)
	want(t, "the outages", len(slices.Collect(r.View().Outages())), 1)
	other := r.View().Node("s2")
	want(t, "the time of a node without a drain", other.ChangedAt, other.RegisteredAt)

	r.markDown("s1")
	r.accepted(boot("s1"))
	want(t, "the time after a failure", r.View().Node("s1").ChangedAt, r.View().Node("s1").RegisteredAt)
}

func TestNodeThatIsNotDeclaredStaysOutOfService(t *testing.T) {
	r := powered(t, core.Power{})
	closeList := func(names string) {
		r.specify(func(s *core.ClusterSpec) {
			s.Nodes, s.OnlyDeclaredNodes = []core.NodeSpec{staticNodes(names, "")}, true
		})
	}
	closeList("s1")
	for _, command := range []core.Command{core.DrainNode{Name: "n1"}, boot("n1"), core.DrainNode{Name: "n1"}} {
		want(t, "the reason", r.View().Node("n1").DrainReason, core.NotDeclared)
		r.accepted(command)
	}
	closeList("s1,n1")
	want(t, "declared again", r.View().Node("n1").Schedulable(), true)
	r.accepted(core.DrainNode{Name: "n1", Drain: true, Reason: "fan"})
	closeList("s1")
	closeList("s1,n1")
	want(t, "an operator's drain", r.View().Node("n1").DrainReason, "fan")

	closeList("s1")
	r.accepted(core.RemoveNodes{Names: []string{"n1"}})
	for code, command := range map[core.Code]core.Command{"node_not_declared": boot("n1"), "node_declared": core.RemoveNodes{Names: []string{"s1"}}} {
		err, _ := r.apply(command)[0].(error)
		want(t, "the refusal", core.MessageOf(err).Code(), code)
	}
}
