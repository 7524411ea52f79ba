// Power is an automation that powers idle nodes down with the command "suspend", and powers up those that jobs wait for
// with the command "resume". Both get a host list, like Slurm's SuspendProgram and ResumeProgram.
package main

import (
	_ "embed"
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings has its times in milliseconds.
var settings struct {
	idle, suspend, resume int64
	idleIn                map[string]int64 // by partition; negative: never
	excluded              map[string]bool
	spare                 int    // idle nodes that stay up
	onFailure             string // a command
}

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "power", Version: "0.1.1", ConfigSchema: schema,
		Description: "Powers idle nodes down, and powers nodes up for waiting jobs.",
	},
	Inputs:    []string{abi.InputNodes, abi.InputNodeEvents},
	Grants:    []string{"action:power", "action:drain", "action:resume", "command:suspend", "command:resume"},
	Configure: configure, React: react,
}

func init() { sdk.Register(automation) }

func main() {}

func configure(v json.Value) error {
	s := &settings
	s.idle, s.spare = 1000*v.Get("idle_seconds").Int(600), int(v.Get("spare_nodes").Int(0))
	s.suspend, s.resume = 1000*v.Get("suspend_seconds").Int(30), 1000*v.Get("resume_seconds").Int(600)
	s.idleIn, s.excluded, s.onFailure = map[string]int64{}, map[string]bool{}, v.Get("failure_command").Text("")
	for partition, seconds := range v.Get("partition_idle_seconds").Fields() {
		s.idleIn[partition] = 1000 * seconds.Int(0)
	}
	for _, name := range v.Get("exclude_nodes").Texts() {
		s.excluded[name] = true
	}
	return nil
}

// round collects the nodes for each step of one call.
type round struct {
	*abi.AutomationAnswer
	now                          int64
	suspend, off, resume, failed []string
}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	c := round{AutomationAnswer: answer, now: r.Now}
	for _, e := range r.Events {
		switch n := e.Node; {
		case e.Kind == abi.EventNodeUp && n.DrainedBy == "plugin:power":
			answer.Do(abi.Action{Kind: abi.ActionResume, Nodes: []string{n.Name}, Reason: "it has come up after all"})
		case e.Kind == abi.EventWanted && !r.Timer:
			c.advance(n)
		}
	}
	spare := settings.spare
	for i := range r.Nodes {
		n := &r.Nodes[i]
		limit := idleLimit(n)
		if n.Wanted && limit >= 0 { // its job's other nodes need this long
			limit = max(limit, settings.suspend+settings.resume)
		}
		switch isIdle := len(n.Jobs) == 0 && n.Reason == "" && !n.Down && n.DrainedBy == "" && !n.RebootDue; {
		case n.Power != "":
			c.advance(n)
		case limit < 0 || !isIdle:
		case spare > 0:
			spare--
		case c.after(n.IdleSince, limit):
			c.suspend = append(c.suspend, n.Name)
		}
	}
	c.act()
	answer.Wake(r.Now + shortestLimit()) // no node that is busy now is due earlier
}

// after reports whether a time has passed, and otherwise asks for a call when it has.
func (c *round) after(since, duration int64) bool {
	if c.now < since+duration {
		c.Wake(since + duration)
	}
	return c.now >= since+duration
}

// advance takes a node that is not on to its next state.
func (c *round) advance(n *abi.NodeInfo) {
	isOff := n.Power == abi.PoweredDown
	if n.Power == abi.PoweringDown && c.after(n.PowerSince, settings.suspend) {
		c.off, isOff = append(c.off, n.Name), true
	}
	if isOff && n.Wanted && n.DrainedBy == "" {
		c.resume = append(c.resume, n.Name)
	}
	if n.Power == abi.PoweringUp && c.after(n.PowerSince, settings.resume) {
		c.failed = append(c.failed, n.Name)
	}
}

func (c *round) act() {
	do := func(nodes []string, action abi.Action, next int64) {
		if action.Nodes = slices.Compact(slices.Sorted(slices.Values(nodes))); len(nodes) > 0 {
			c.Do(action)
			c.Wake(c.now + next)
		}
	}
	const late = "it did not come up in time"
	power := func(state, command, reason string) abi.Action {
		return abi.Action{Kind: abi.ActionPower, Power: state, Command: command, Reason: reason}
	}
	do(c.off, power(abi.PoweredDown, "", "its time to power down has passed"), shortestLimit())
	do(c.resume, power(abi.PoweringUp, "resume", "a job waits for it"), settings.resume)
	do(c.suspend, power(abi.PoweringDown, "suspend", "it is idle"), settings.suspend)
	do(c.failed, abi.Action{Kind: abi.ActionDrain, Reason: late}, settings.suspend)
	do(c.failed, power(abi.PoweringDown, "suspend", late), settings.suspend)
	if settings.onFailure != "" {
		do(c.failed, abi.Action{Kind: abi.ActionRun, Command: settings.onFailure}, settings.suspend)
	}
}

// idleLimit returns how long a node may be idle: the longest that its partitions set. It is negative for ever.
func idleLimit(n *abi.NodeInfo) int64 {
	limit, own := settings.idle, false
	for _, partition := range n.Partitions {
		if ms, set := settings.idleIn[partition]; set && ms < 0 {
			return ms
		} else if set && (!own || ms > limit) {
			limit, own = ms, true
		}
	}
	if settings.excluded[n.Name] {
		return -1
	}
	return limit
}

func shortestLimit() int64 {
	shortest := int64(3600_000)
	if settings.idle >= 0 {
		shortest = min(shortest, settings.idle)
	}
	for _, ms := range settings.idleIn {
		if ms >= 0 {
			shortest = min(shortest, ms)
		}
	}
	return shortest
}
