package state

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func powerOrder(request core.PowerRequest) core.PowerNodes {
	return core.PowerNodes{Names: []string{"n1"}, Request: request, Reason: "ordered", By: "ann"}
}

func TestPowerOrderIsValidated(t *testing.T) {
	n1, longest := []string{"n1"}, strings.Repeat("a", core.MaxNameBytes)
	for name, c := range map[string]struct {
		order core.PowerNodes
		code  core.Code
	}{
		"nothing":             {core.PowerNodes{Names: n1}, "power_request_invalid"},
		"an unknown request":  {core.PowerNodes{Names: n1, Request: "off", Addresses: n1}, "power_request_invalid"},
		"the longest address": {core.PowerNodes{Names: n1, Addresses: []string{longest}}, ""},
		"a longer one":        {core.PowerNodes{Names: n1, Addresses: []string{longest + "a"}}, "node_addresses_invalid"},
		"too many host names": {core.PowerNodes{Names: n1, Hostnames: []string{"a", "b"}}, "node_addresses_invalid"},
		"an unknown node":     {core.PowerNodes{Names: []string{"n9"}, Request: core.PowerUp}, "node_not_found"},
		"up":                  {powerOrder(core.PowerUp), ""},
		"down, unmanaged":     {powerOrder(core.PowerDown), "power_unmanaged"},
	} {
		want(t, name, withNodes(atLevel(feature.OperatorActions, newReplica(t))).code(c.order), c.code)
	}
	r := powered(t, core.Power{State: core.PoweredDown})
	r.accepted(core.PowerNodes{Names: n1, Addresses: []string{"10.0.0.1"}, Hostnames: []string{"vm1"}})
	want(t, "power", r.power(), core.Power{State: core.PoweredDown, Address: "10.0.0.1", Hostname: "vm1"})
}

func TestOrderToPowerUp(t *testing.T) {
	for _, state := range powerStates {
		r, next := powered(t, core.Power{State: state, Request: core.PowerDown}), core.Power{State: state}
		if state == core.PoweringDown || state == core.PoweredDown {
			next.Request = core.PowerUp
		}
		r.accepted(powerOrder(core.PowerUp))
		want(t, string(state), r.power(), next)
	}
	for state, down := range map[core.PowerState]bool{"": false, core.PoweredDown: true} {
		r := powered(t, core.Power{State: state})
		r.accepted(core.DeactivatePlugin{Name: "saver"})
		r.accepted(powerOrder(core.PowerUp))
		want(t, "state without an automation", r.power().State, "")
		want(t, "down until its agent is heard", r.View().Node("n1").Down, down)
	}
}

func TestOrdersToPowerDown(t *testing.T) {
	for request, c := range map[core.PowerRequest]struct {
		reason string
		job    core.JobState
	}{core.PowerDown: {"", core.JobRunning}, core.PowerDownASAP: {"ordered", core.JobRunning}, core.PowerDownForce: {"ordered", core.JobNodeFail}} {
		r := powered(t, core.Power{})
		id := r.run("n1")
		r.accepted(core.RebootNodes{Names: []string{"n1"}, Reboot: core.Reboot{By: "ann"}})
		r.accepted(powerOrder(request))
		want(t, "power", r.power(), core.Power{Request: core.PowerDown})
		want(t, "reason", r.View().Node("n1").DrainReason, c.reason)
		wantState(r, id, c.job)
	}
	for _, c := range []struct {
		state   core.PowerState
		request core.PowerRequest
		left    core.PowerRequest
		reason  string
		setDown bool
	}{
		{"", core.PowerDownASAP, core.PowerDown, "earlier", true},
		{"", core.PowerDownForce, core.PowerDown, "earlier", false},
		{core.PoweringDown, core.PowerDown, "", "earlier", true},
		{core.PoweringDown, core.PowerDownForce, "", "", false},
	} {
		r := powered(t, core.Power{State: c.state, Request: core.PowerUp})
		r.accepted(core.DrainNode{Name: "n1", Drain: true, Down: true, Reason: "earlier"})
		r.accepted(powerOrder(c.request))
		node := r.View().Node("n1")
		want(t, fmt.Sprint(c), []any{node.Power.Request, node.DrainReason, node.SetDown}, []any{c.left, c.reason, c.setDown})
	}
	r := powered(t, core.Power{Reboot: core.Reboot{By: "ann"}})
	r.accepted(powerOrder(core.PowerDown))
	want(t, "a reboot that has begun", r.power().Reboot.By, "ann")
}

func TestResumeEndsTheWaitForAPowerStep(t *testing.T) {
	resume := core.DrainNode{Name: "n1"}
	for _, c := range []struct {
		level       uint32
		managed     bool
		state, next core.PowerState
	}{
		{6, true, core.PoweringDown, core.PoweredDown},
		{5, true, core.PoweringDown, core.PoweringDown},
		{6, true, core.PoweringUp, core.PoweringUp},
		{6, true, core.Rebooting, ""},
		{6, false, core.PoweredDown, ""},
	} {
		r := atLevel(c.level, powered(t, core.Power{State: c.state}))
		if !c.managed {
			r.accepted(core.DeactivatePlugin{Name: "saver"})
		}
		r.accepted(resume)
		want(t, fmt.Sprint(c), r.power().State, c.next)
	}
	r := powered(t, core.Power{Request: core.PowerDown})
	r.accepted(resume)
	want(t, "an order to power down", r.power().Request, "")
	r.act("saver", powerStep(core.PoweringDown, "site"))
	r.accepted(resume)
	want(t, "while the command runs", r.power().State, core.PoweringDown)
	r.finish("")
	want(t, "afterwards", r.power(), core.Power{State: core.PoweredDown, Since: r.now})
	r.act("saver", powerStep(core.PoweringUp, "site"))
	r.accepted(resume)
	want(t, "order while it powers up", r.power().Request, "")
}

func TestResumeOfAnImportedDrainCreatesNoNode(t *testing.T) {
	for level, created := range map[uint32]bool{6: true, 7: false} {
		r := atLevel(level, newReplica(t))
		r.accepted(core.DrainNode{Name: "n9", Drain: true, Since: start})
		r.accepted(core.DrainNode{Name: "n9"})
		want(t, "the drain is left", r.View().HasPendingDrain("n9"), false)
		want(t, "a record of the node", r.View().Node("n9") != nil, created)
		if created {
			want(t, "its removal after an upgrade", atLevel(7, r).code(core.RemoveNodes{Names: []string{"n9"}}), "")
		}
	}
}
