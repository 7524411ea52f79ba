package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// The health checks that a node fails during a fault, and during a shared outage.
const (
	faultCheck  = "fault"
	outageCheck = "shared"
)

// nodeFaults is the state of the hardware.
type nodeFaults struct {
	events   []faultEvent   // those to come, by time
	open     map[string]int // present faults by node
	outages  map[string]int // present shared outages by node
	repaired []string       // the nodes whose last fault has just ended

	unheard []core.Judgement         // failures that the drain limit has held back
	drained map[string]time.Duration // since when an automation keeps a healthy node drained
	wronged map[string]bool          // the nodes that HealthyDrained counts
}

type faultEvent struct {
	at     time.Duration
	node   string // empty: a shared outage begins
	change int    // of the node's number of faults or outages
	shared bool
}

// beginFaults spreads the nodes that the faults name evenly over the cluster, because a fault trace omits the nodes that
// never failed.
func (o *operations) beginFaults() error {
	o.nodes = nodeFaults{open: map[string]int{}, outages: map[string]int{}, drained: map[string]time.Duration{}, wronged: map[string]bool{}}
	if len(o.Faults) == 0 {
		return nil
	}
	nodes, numbers := slices.Collect(o.s.store.View().Nodes()), map[string]int{}
	named := true // by the cluster's own names
	for _, f := range o.Faults {
		if f.Start < 0 || f.End < f.Start {
			return core.Errorf(core.Invalid, "a fault of node %.80q lasts from %v to %v", f.Node, f.Start, f.End)
		}
		if _, known := numbers[f.Node]; !known {
			numbers[f.Node], named = len(numbers), named && o.s.store.View().Node(f.Node) != nil
		}
	}
	if len(numbers) > len(nodes) {
		return core.Errorf(core.Invalid, "the faults name %d nodes, and the cluster has %d: simulate more nodes", len(numbers), len(nodes))
	}
	for _, f := range o.Faults {
		if !named {
			f.Node = nodes[numbers[f.Node]*len(nodes)/len(numbers)].Name
		}
		o.nodes.events = append(o.nodes.events, faultEvent{o.s.opens + f.Start, f.Node, 1, false}, faultEvent{o.s.opens + f.End, f.Node, -1, false})
	}
	return o.activateCheck(faultCheck)
}

// activateCheck is called when the events of a check have been added.
func (o *operations) activateCheck(name string) error {
	slices.SortStableFunc(o.nodes.events, func(a, b faultEvent) int { return cmp.Compare(a.at, b.at) })
	_, err := o.activate(core.Plugin{Name: name, Version: "1.0.0", Kind: core.PluginCheck})
	return err
}

// replayFaults starts and ends the faults that are due.
func (o *operations) replayFaults() (err error) {
	for n := &o.nodes; err == nil && len(n.events) > 0 && n.events[0].at <= o.now(); n.events = n.events[1:] {
		e := n.events[0]
		if e.shared {
			err = o.replayOutage(e)
			continue
		}
		n.open[e.node] += e.change
		o.totals.Faults += max(e.change, 0)
		switch o.s.active = o.now(); {
		case n.open[e.node] == 0:
			err = o.repair(e.node)
		case n.open[e.node] == e.change:
			err = o.fail(e.node)
		}
	}
	return err
}

func (o *operations) jobsOn(node string) (ids []core.JobID) {
	for job := range o.s.store.View().JobsOn(node) {
		ids = append(ids, job.ID)
	}
	return o.s.leaders(ids)
}

func (o *operations) fail(node string) error {
	if !o.Crash {
		for _, id := range slices.DeleteFunc(o.jobsOn(node), o.isHeld) {
			o.hang(id)
		}
		return o.judge(node, faultCheck, core.VerdictUnfit)
	}
	if _, err := o.s.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: node, Down: true, Reason: "simulated fault"}}}); err != nil {
		return err
	}
	return o.s.follow()
}

func (o *operations) repair(name string) error {
	o.nodes.repaired = append(o.nodes.repaired, name)
	if err := o.requeue(slices.DeleteFunc(o.jobsOn(name), o.isHeld)); err != nil {
		return err
	}
	if node := o.s.store.View().Node(name); node.Down {
		return o.register(node)
	}
	return o.judge(name, faultCheck, core.VerdictFit)
}

func (o *operations) judge(node, check string, verdict core.Verdict) error {
	j := core.Judgement{Node: node, Check: check, Verdict: verdict, Reason: "simulated fault"}
	o.nodes.unheard = slices.DeleteFunc(o.nodes.unheard, func(u core.Judgement) bool { return u.Node == node && u.Check == check })
	_, err := o.s.apply(core.JudgeNodes{Judgements: []core.Judgement{j}})
	if verdict == core.VerdictUnfit && !o.isHeard(j) {
		o.nodes.unheard = append(o.nodes.unheard, j)
	}
	return err
}

func (o *operations) isHeard(j core.Judgement) bool {
	return o.s.store.View().Node(j.Node).Objection(j.Check) != nil
}

// judgeAgain repeats the failures that the drain limit has held back, if it has room now.
func (o *operations) judgeAgain() error {
	if len(o.nodes.unheard) == 0 {
		return nil
	}
	if drains := o.s.store.View().Drains(); drains.Nodes >= drains.Limit {
		return nil
	}
	_, err := o.s.apply(core.JudgeNodes{Judgements: o.nodes.unheard})
	o.nodes.unheard = slices.DeleteFunc(o.nodes.unheard, o.isHeard)
	return err
}

// FailingChecks implements automation.Verdicts.
func (o *operations) FailingChecks(node string) (checks []string) {
	if o.nodes.open[node] > 0 && !o.Crash {
		checks = append(checks, faultCheck)
	}
	if o.nodes.outages[node] > 0 {
		checks = append(checks, outageCheck)
	}
	return checks
}

func (n *nodeFaults) isHealthy(node string) bool { return n.open[node]+n.outages[node] == 0 }

// noteDrain notes whether an automation keeps a node drained for no reason.
func (o *operations) noteDrain(node *core.Node) {
	needless := strings.HasPrefix(node.DrainedBy, core.PluginUserPrefix) && node.Jobs == 0 && node.Power.State != core.Rebooting &&
		o.nodes.isHealthy(node.Name)
	if !needless {
		delete(o.nodes.drained, node.Name)
	} else if _, known := o.nodes.drained[node.Name]; !known {
		o.nodes.drained[node.Name] = o.now()
	}
}

func (o *operations) countNeedlessDrains() {
	for node, since := range o.nodes.drained {
		if o.now()-since >= time.Hour {
			o.nodes.wronged[node] = true
		}
	}
	o.totals.HealthyDrained = len(o.nodes.wronged)
}

// resumeRepaired does what the operator does after a repair: resume a node that an automation has given up on.
func (o *operations) resumeRepaired() error {
	for _, name := range o.nodes.repaired {
		if node := o.s.store.View().Node(name); node.Drain && o.nodes.open[name] == 0 && node.Power.State != core.Rebooting {
			if _, err := o.s.apply(core.DrainNode{Name: name}); err != nil {
				return err
			}
		}
	}
	o.nodes.repaired = nil
	return nil
}

// bootEnd returns when a node's agent will register, or none. A node that has crashed does not boot until its repair.
func (o *operations) bootEnd(node *core.Node) time.Duration {
	if state := node.Power.State; state != core.PoweringUp && state != core.Rebooting || o.Crash && o.nodes.open[node.Name] > 0 {
		return none
	}
	return max(node.Power.Since.Sub(o.s.epoch)+o.Boot, o.now())
}

// boot registers the nodes that have booted.
func (o *operations) boot() error {
	var booted []*core.Node
	for node := range o.s.store.View().Nodes() {
		if o.bootEnd(node) == o.now() {
			booted = append(booted, node)
		}
	}
	for _, node := range booted {
		o.totals.Boots++
		if err := o.register(node); err != nil {
			return err
		}
	}
	return nil
}

// register starts a new agent on a node.
func (o *operations) register(node *core.Node) error {
	agent := fmt.Sprint("simulated-", o.s.store.View().Index())
	_, err := o.s.apply(core.RegisterNode{Name: node.Name, Agent: agent, Capacity: node.Capacity, Labels: node.Labels})
	return err
}
