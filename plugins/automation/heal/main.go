// Heal is an automation that repairs nodes. It drains one that fails a health check, requeues its jobs ahead of the
// queue, reboots it, and resumes it once it passes its checks and a test. It keeps out a node that fails again soon, or
// on which jobs keep failing.
package main

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings has its times in milliseconds.
var settings struct {
	checks                 []string // none: all
	test                   string   // a command of the agents
	testTime, memory, keep int64
	maxReboots             int64
	maxFailures, minUsers  int
}

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "heal", Version: "0.1.1", ConfigSchema: schema,
		Description: "Reboots and tests unhealthy nodes, and restarts their jobs first.",
	},
	Inputs:    []string{abi.InputHealth, abi.InputNodeEvents, abi.InputJobEnds, abi.InputNodes, abi.InputState},
	Grants:    []string{"action:drain", "action:resume", "action:reboot", "action:requeue"},
	Configure: configure, React: react,
}

func init() { sdk.Register(automation) }

func main() {}

func configure(v json.Value) error {
	s := &settings
	s.checks, s.test, s.maxReboots = v.Get("checks").Texts(), v.Get("test_command").Text(""), v.Get("max_reboots").Int(1)
	s.testTime, s.memory = 1000*v.Get("test_seconds").Int(900), 1000*v.Get("window_seconds").Int(86400)
	s.keep = 1000 * v.Get("keep_seconds").Int(1800)
	s.maxFailures, s.minUsers = int(v.Get("max_job_failures").Int(5)), int(v.Get("min_users").Int(2))
	return nil
}

// The phases of a repair.
const (
	inService = iota
	rebooting
	checking // until its health checks pass
	testing
	keptOut
)

// repair is the state of one node, under the key "node/NAME".
type repair struct {
	phase, since         int64
	reboots, firstReboot int64 // in the current window
}

type healer struct {
	*abi.AutomationAnswer
	data *abi.Data
	now  int64
}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	h := healer{answer, r.Data, r.Now}
	for _, e := range r.Events {
		switch {
		case e.Tag == "test": // its result, or its refusal
			h.tested(e.Nodes[0], e.Reason)
		case e.Kind == abi.EventRequeued && e.Job.State == "NODE_FAIL":
			h.requeue(e.Job.ID, e.Job.Attempt, e.Job.Message)
		case e.Kind == abi.EventEnded:
			h.count(e.Job)
		case e.Node != nil && !r.Timer:
			h.advance(e.Node)
		}
	}
	for i := range r.Nodes {
		h.advance(&r.Nodes[i])
	}
}

// advance takes a node's repair as far as its present state allows.
func (h *healer) advance(n *abi.NodeInfo) {
	known := h.load(n.Name)
	failing := slices.ContainsFunc(n.Unhealthy, func(check string) bool {
		return len(settings.checks) == 0 || slices.Contains(settings.checks, check)
	})
	deadline := max(known.since, n.IdleSince) + settings.testTime // a new leader starts IdleSince again
	switch phase := known.phase; {
	case h.changed(n.Name) || len(h.Actions)+len(n.Jobs) > abi.MaxActions/2 && len(h.Actions) > 0:
		h.Wake(h.now) // n does not show this call's actions yet
		return
	case phase != inService && n.DrainedBy != "plugin:heal": // an operator has taken over, or the drain was refused
		known.phase = inService
	case phase == inService && failing && n.DrainedBy == "" && n.Power == "":
		h.begin(n, &known)
	case phase == rebooting && n.Power == "" && !n.RebootDue:
		known.phase, known.since = checking, h.now
		h.Wake(h.now)
	case phase == checking && !failing && !n.Down && settings.test != "":
		known.phase = testing
		h.Do(abi.Action{Kind: abi.ActionRun, Command: settings.test, OnNode: true, Nodes: []string{n.Name}, Tag: "test"})
	case phase == checking && !failing && !n.Down:
		known.phase = inService
		h.onNode(abi.ActionResume, n.Name, "it is healthy after its reboot")
	case phase == checking && h.now >= deadline:
		known.phase = keptOut
		h.onNode(abi.ActionDrain, n.Name, "still unhealthy after a reboot")
	case phase == checking:
		h.Wake(deadline)
	}
	h.store(n.Name, known)
}

func (h *healer) begin(n *abi.NodeInfo, known *repair) {
	for _, job := range n.Jobs[:min(len(n.Jobs), abi.MaxActions/4)] {
		h.requeue(job, 0, "node "+n.Name+" is unhealthy")
	}
	if h.now-known.firstReboot >= settings.memory {
		known.reboots, known.firstReboot = 0, h.now
	}
	if known.reboots >= settings.maxReboots {
		known.phase = keptOut
		h.onNode(abi.ActionDrain, n.Name, "failed again after a reboot: "+n.Reason)
		return
	}
	known.phase, known.reboots = rebooting, known.reboots+1
	h.onNode(abi.ActionDrain, n.Name, "being repaired: "+n.Reason)
	h.onNode(abi.ActionReboot, n.Name, n.Reason)
}

// tested ends a repair with the result of its test.
func (h *healer) tested(node, failure string) {
	known := h.load(node)
	if known.phase != testing {
		return
	}
	if known.phase = inService; failure == "" {
		h.onNode(abi.ActionResume, node, "it has passed its test")
	} else {
		known.phase = keptOut
		h.onNode(abi.ActionDrain, node, "failed its test after a reboot: "+failure)
	}
	h.store(node, known)
}

// count keeps the users of the last jobs that failed in a row on a node, under the key "failed/NAME".
func (h *healer) count(job *abi.JobInfo) {
	for _, node := range job.Nodes {
		key := "failed/" + node
		switch {
		case job.State == "COMPLETED":
			h.data.Delete(key)
		case job.State == "FAILED" && len(job.Nodes) == 1 && settings.maxFailures > 0 && h.data.Free() > 64<<10:
			users := append(strings.Fields(string(h.data.Get(key))), strconv.FormatUint(uint64(job.UID), 10))
			users = users[max(0, len(users)-settings.maxFailures):]
			h.data.Set(key, []byte(strings.Join(users, " ")))
			if len(users) == settings.maxFailures && len(slices.Compact(slices.Sorted(slices.Values(users)))) >= settings.minUsers {
				h.data.Delete(key)
				h.onNode(abi.ActionDrain, node, strconv.Itoa(len(users))+" jobs failed in a row, last job "+strconv.FormatUint(job.ID, 10))
			}
		}
	}
}

func (h *healer) requeue(job uint64, attempt uint32, reason string) {
	h.Do(abi.Action{
		Kind: abi.ActionRequeue, Job: job, Attempt: attempt, Ahead: true, KeepSeconds: uint32(settings.keep / 1000),
		Reason: "restart after a fault: " + reason,
	})
}

func (h *healer) onNode(kind, node, reason string) {
	h.Do(abi.Action{Kind: kind, Nodes: []string{node}, Reason: reason})
}

// changed reports whether this call has acted on a node.
func (h *healer) changed(node string) bool {
	return slices.ContainsFunc(h.Actions, func(a abi.Action) bool { return len(a.Nodes) > 0 && a.Nodes[0] == node })
}

func (h *healer) load(node string) (r repair) {
	for i, field := range strings.Fields(string(h.data.Get("node/" + node))) {
		*r.fields()[i], _ = strconv.ParseInt(field, 10, 64)
	}
	return r
}

func (h *healer) store(node string, r repair) {
	var text []byte
	if r.phase != inService || h.now-r.firstReboot < settings.memory {
		for _, field := range r.fields() {
			text = append(strconv.AppendInt(text, *field, 10), ' ')
		}
	}
	h.data.Set("node/"+node, text)
}

func (r *repair) fields() [4]*int64 { return [4]*int64{&r.phase, &r.since, &r.reboots, &r.firstReboot} }
