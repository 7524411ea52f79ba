// Power is an automation that powers idle nodes down with the command "suspend", and powers up those that jobs wait for
// with the command "resume". Both get a host list, like Slurm's SuspendProgram and ResumeProgram.
package main

import (
	_ "embed"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings has its times in milliseconds. A negative one means never.
var settings struct {
	idle, suspend, resume int64
	retry                 int64            // until a cloud node that did not come up is tried again
	idleIn                map[string]int64 // by partition
	excluded              map[string]bool
	keepDown, keepDrained bool   // such nodes stay on
	undrain               bool   // powering down ends a drain
	spare                 int    // idle nodes that stay up
	onFailure             string // a command

	downOnIdle              []string // partitions
	resumeRate, suspendRate rate
}

const (
	self = "plugin:power"

	repairTime = 3600_000 // for which a node stays on after another automation has drained it
	recheck    = 10_000   // for a node that is due once its last job has ended
)

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "power", Version: "0.2.3", ConfigSchema: schema,
		Description: "Powers idle nodes down, and powers nodes up for waiting jobs.",
	},
	Inputs:    []string{abi.InputNodes, abi.InputNodeEvents, abi.InputJobStarts, abi.InputState},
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
	for _, partition := range v.Get("exclude_partitions").Texts() {
		s.idleIn[partition] = -1
	}
	s.downOnIdle = v.Get("power_down_on_idle").Texts()
	s.resumeRate = rate{key: "resume", perMinute: v.Get("resume_per_minute").Int(0)}
	s.suspendRate = rate{key: "suspend", perMinute: v.Get("suspend_per_minute").Int(0)}
	states := v.Get("exclude_states").Texts()
	s.keepDown, s.keepDrained = slices.Contains(states, "down"), slices.Contains(states, "drained")
	s.undrain, s.retry = v.Get("idle_on_suspend").Bool(false), 1000*v.Get("retry_seconds").Int(600)
	for _, list := range v.Get("exclude_nodes").Texts() {
		names, err := sdk.ExpandHosts(list)
		if err != nil {
			return errors.New("exclude_nodes: " + err.Error())
		}
		for _, name := range names {
			s.excluded[name] = true
		}
	}
	return nil
}

// round collects the nodes for each step of one call.
type round struct {
	*abi.AutomationAnswer
	now  int64
	data *abi.Data

	idle, lost, ordered []string // to power down
	off, resume         []string
	failed, drain       []string // that did not come up, and those of them that are in service
	retry               []string
	used                []string // to power down once they are idle
}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	c := round{AutomationAnswer: answer, now: r.Now, data: r.Data}
	for _, e := range r.Events {
		switch n := e.Node; {
		case e.Kind == abi.EventStarted && slices.Contains(settings.downOnIdle, e.Job.Partition):
			c.used = append(c.used, e.Job.Nodes...)
		case n == nil:
		case e.Kind == abi.EventNodeUp && n.DrainedBy == self:
			answer.Do(abi.Action{Kind: abi.ActionResume, Nodes: []string{n.Name}, Reason: "it has come up after all"})
			answer.Wake(r.Now)
		case r.Timer:
		case n.Power != "" || n.PowerRequest != "":
			c.advance(n)
			if e.Kind == abi.EventDrained || e.Kind == abi.EventResumed { // the warning may change
				answer.Wake(r.Now)
			}
		case e.Kind != abi.EventWanted && e.Kind != abi.EventPower: // all nodes decide about this one
			answer.Wake(r.Now)
		}
	}
	if r.Timer {
		c.review(r.Nodes)
	}
	c.act()
	answer.Wake(r.Now + shortestLimit()) // no node that is busy now is due earlier
}

// review looks at all nodes, and warns of those that need an operator.
func (c *round) review(nodes []abi.NodeInfo) {
	var failed, warnings []string
	outage := sharedOutage(nodes)
	if len(outage) > 0 {
		warnings = append(warnings, "many nodes are down at once, so they are not powered down; look for a shared cause: "+some(outage))
	}
	spare := settings.spare
	staggered := settings.resumeRate.perMinute > 0 && slices.ContainsFunc(nodes, awaited)
	for i := range nodes {
		n := &nodes[i]
		if n.DrainedBy == self {
			failed = append(failed, n.Name)
		}
		limit := idleLimit(n)
		if n.Wanted && limit >= 0 && !n.Down { // its job's other nodes need this long
			limit = max(limit, settings.suspend+settings.resume)
		}
		if strings.HasPrefix(n.DrainedBy, "plugin:") && n.DrainedBy != self && limit >= 0 {
			limit = max(limit, repairTime)
		}
		switch {
		case n.Power != "" || n.PowerRequest != "":
			c.advance(n)
		case limit < 0 || staysOn(n) || n.Down && !n.Cloud && len(outage) > 0:
		case len(n.Jobs) > 0 && n.Down:
			c.Wake(c.now + recheck)
		case len(n.Jobs) > 0:
		case n.Down && n.Cloud: // its machine is gone, or of no use
			c.lost = append(c.lost, n.Name)
		case n.Wanted && staggered && !n.Down: // the rate may delay its job's other nodes for any time
			c.Wake(c.now + recheck)
		case spare > 0 && n.Reason == "" && n.DrainedBy == "" && !n.Down:
			spare--
		case c.after(n.IdleSince, limit):
			c.idle = append(c.idle, n.Name)
		}
	}
	if len(failed) > 0 {
		warnings = append(warnings, "nodes did not come up, and are drained; check the command resume: "+some(failed))
	}
	c.Do(abi.Action{Kind: abi.ActionWarn, Reason: strings.Join(warnings, ". Also, ")})
}

// awaited reports whether a node is on its way up, or waits for its turn.
func awaited(n abi.NodeInfo) bool {
	return n.Power == abi.PoweringUp || (n.Power == abi.PoweredDown && n.Wanted && n.DrainedBy == "")
}

// staysOn reports whether a node is never powered down in its present state. Health checks cannot clear a node that is
// off, but a cloud node comes back as a new machine.
func staysOn(n *abi.NodeInfo) bool {
	down := n.Down || n.SetDown
	checked := n.Reason != "" && n.DrainedBy == "" && !n.Down && len(n.Unhealthy) == 0 // a check has exclusive use
	return n.RebootDue || checked || len(n.Unhealthy) > 0 && !n.Cloud || down && settings.keepDown ||
		n.DrainedBy != "" && !n.SetDown && settings.keepDrained
}

// sharedOutage returns the site's own machines that are down, if they are so many that the network may be the cause.
// Their jobs may then still be running.
func sharedOutage(nodes []abi.NodeInfo) (down []string) {
	on := 0
	for i := range nodes {
		if n := &nodes[i]; !n.Cloud && n.Power == "" {
			on++
			if n.Down {
				down = append(down, n.Name)
			}
		}
	}
	if len(down) < 3 || 5*len(down) <= on {
		return nil
	}
	return down
}

func some(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:shown], ", ") + " and " + strconv.Itoa(len(names)-shown) + " more"
}

// after reports whether a time has passed, and otherwise asks for a call when it has.
func (c *round) after(since, duration int64) bool {
	if c.now < since+duration {
		c.Wake(since + duration)
	}
	return c.now >= since+duration
}

// advance takes a node that is not on, or that has an operator's order, to its next state.
func (c *round) advance(n *abi.NodeInfo) {
	if n.PowerRequest == abi.PowerDown && n.Power != abi.PoweringDown {
		if len(n.Jobs) == 0 && n.Power != abi.Rebooting {
			c.ordered = append(c.ordered, n.Name)
		}
		return
	}
	isOff := n.Power == abi.PoweredDown
	if n.Power == abi.PoweringDown && !n.CommandPending && c.after(n.PowerSince, settings.suspend) {
		c.off, isOff = append(c.off, n.Name), true
	}
	switch {
	case isOff && (n.PowerRequest == abi.PowerUp || n.Wanted && n.DrainedBy == ""):
		c.resume = append(c.resume, n.Name)
	case n.Power == abi.PoweredDown && n.DrainedBy == self && n.Cloud && settings.retry >= 0 && c.after(n.PowerSince, settings.retry):
		c.retry = append(c.retry, n.Name)
	case n.Power == abi.PoweringUp && c.after(n.PowerSince, settings.resume):
		c.failed = append(c.failed, n.Name)
		if n.DrainedBy == "" {
			c.drain = append(c.drain, n.Name)
		}
	}
}

func (c *round) act() {
	do := func(nodes []string, action abi.Action, next int64) {
		action.Nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
		if len(nodes) > 0 {
			c.Do(action)
			c.Wake(c.now + next)
		}
	}
	power := func(state, command, reason string) abi.Action {
		return abi.Action{Kind: abi.ActionPower, Power: state, Command: command, Reason: reason}
	}
	suspend := func(nodes []string, reason string) {
		action := power(abi.PoweringDown, "suspend", reason)
		action.Undrain = settings.undrain
		do(c.allowed(settings.suspendRate, nodes), action, settings.suspend)
	}
	const late = "it did not come up in time"
	do(c.off, power(abi.PoweredDown, "", "its time to power down has passed"), shortestLimit())
	do(c.allowed(settings.resumeRate, c.resume), power(abi.PoweringUp, "resume", "a job or an operator has asked for it"), settings.resume)
	do(c.retry, abi.Action{Kind: abi.ActionResume, Reason: "the cloud may have capacity again"}, 0)
	suspend(c.idle, "it is idle")
	suspend(c.lost, "it is down")
	suspend(c.ordered, "an operator or its job's partition has asked for it")
	do(c.used, power(abi.PowerDown, "", "its job's partition powers nodes down after use"), shortestLimit())
	do(c.drain, abi.Action{Kind: abi.ActionDrain, Reason: late}, 0)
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
