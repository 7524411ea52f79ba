// Heal is an automation that repairs nodes. It requeues the jobs of one that a health check finds broken, ahead of the
// queue. With the grant action:reboot it then reboots the node, and resumes it once it passes its checks and a test. It
// keeps out a node that fails again soon, or on which jobs fail that succeed elsewhere. When many nodes fail one check
// together, it only warns. With the grants action:check and action:blame, it also reruns a failed job if one of its nodes
// is at fault.
package main

import (
	_ "embed"
	"hash/fnv"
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
	checks                  []string // none: all
	test                    string   // a command of the agents
	testTime, memory, keep  int64
	settle                  int64 // negative: from the check's interval
	outageNodes, maxRepairs int   // negative: from the number of nodes
	maxReboots              int64
	maxFailures, minUsers   int
	maxReruns, checkSeconds int64
	onlyExpedited           bool
}

const self = "plugin:heal"

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "heal", Version: "0.3.0", ConfigSchema: schema,
		Description: "Reruns the jobs of faulty nodes first, and can reboot and test broken nodes.",
	},
	Inputs:    []string{abi.InputHealth, abi.InputNodeEvents, abi.InputJobEnds, abi.InputTaskFailures, abi.InputNodes, abi.InputState},
	Grants:    []string{"action:drain", "action:resume", "action:requeue"},
	Configure: configure, React: react,
}

func init() { sdk.Register(automation) }

func main() {}

func configure(v json.Value) error {
	s := &settings
	s.checks, s.test, s.maxReboots = v.Get("checks").Texts(), v.Get("test_command").Text(""), v.Get("max_reboots").Int(1)
	s.testTime, s.memory = 1000*v.Get("test_seconds").Int(900), 1000*v.Get("window_seconds").Int(86400)
	s.keep, s.settle = 1000*v.Get("keep_seconds").Int(1800), 1000*v.Get("settle_seconds").Int(-1)
	s.outageNodes, s.maxRepairs = int(v.Get("outage_nodes").Int(-1)), int(v.Get("max_repairs").Int(-1))
	s.maxFailures, s.minUsers = int(v.Get("max_job_failures").Int(5)), int(v.Get("min_users").Int(2))
	s.maxReruns, s.checkSeconds = v.Get("max_reruns").Int(5), v.Get("check_seconds").Int(abi.DefaultCheckSeconds)
	s.onlyExpedited = v.Get("rerun").Text("all") == "expedite"
	return nil
}

// healer is one call.
type healer struct {
	*abi.AutomationAnswer
	data   *abi.Data
	now    int64
	grants []string
}

func (h *healer) may(action string) bool {
	return slices.Contains(h.grants, abi.GrantActionPrefix+action)
}

// judges reports whether heal gives verdicts on running jobs too.
func (h *healer) judges() bool { return h.may(abi.ActionCheck) && h.may(abi.ActionBlame) }

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	h := healer{AutomationAnswer: answer, data: r.Data, now: r.Now, grants: r.Grants}
	for _, e := range r.Events {
		switch {
		case e.Tag == "test" && len(e.Nodes) > 0: // its result, or its refusal
			h.tested(e.Nodes[0], e.Reason)
		case e.Kind == abi.EventEnding:
			h.checkNodesOf(e.Job, atEnd)
		case e.Kind == abi.EventTaskFailed:
			h.checkNodesOf(e.Job, afterTask)
		case e.Kind == abi.EventChecked && e.Job != nil:
			h.decide(e.Job, e.Faults, e.Tag)
		case e.Kind == abi.EventRequeued && e.Job.State == "NODE_FAIL":
			h.noteLostAttempt(e.Job)
		case e.Kind == abi.EventEnded:
			h.noteEnd(e.Job)
		case e.Node != nil:
			h.noteNode(e.Node)
		}
	}
	switch {
	case !r.Timer:
	case h.actedOnNodes(): // r.Nodes does not show that yet
		h.Wake(h.now)
	default:
		h.checkWitnesses(r.Nodes)
		h.review(r.Nodes, r.Behind)
		h.forgetJobs()
		h.forgetReruns(r.Nodes)
	}
}

func (h *healer) requeue(job uint64, attempt uint32, reason string) {
	h.Do(abi.Action{
		Kind: abi.ActionRequeue, Job: job, Attempt: attempt, Ahead: true, KeepSeconds: uint32(settings.keep / 1000),
		Reason: sentence("restart after a fault: " + reason),
	})
}

// sentence shortens a text to what an action's reason can hold.
func sentence(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), abi.MaxSentence)], "")
}

// onNode acts on a node, and asks for a call that shows the result.
func (h *healer) onNode(kind, node, reason string) {
	h.Do(abi.Action{Kind: kind, Nodes: []string{node}, Reason: reason})
	h.Wake(h.now)
}

func (h *healer) actedOnNodes() bool { return slices.ContainsFunc(h.Actions, changesNodes) }

func changesNodes(a abi.Action) bool {
	return len(a.Nodes) > 0 && a.Kind != abi.ActionBlame && a.Kind != abi.ActionCheck
}

// after reports whether a time has come, and otherwise asks for a call when it has.
func (h *healer) after(at int64) bool {
	if h.now < at {
		h.Wake(at)
	}
	return h.now >= at
}

// read fills fields from the numbers that a value of the state begins with, and returns its other words.
func (h *healer) read(key string, fields ...*int64) (rest []string) {
	rest = strings.Fields(string(h.data.Get(key)))
	for ; len(fields) > 0 && len(rest) > 0; fields, rest = fields[1:], rest[1:] {
		*fields[0], _ = strconv.ParseInt(rest[0], 10, 64)
	}
	return rest
}

// write is the inverse of read. It deletes a value that has only zeros.
func (h *healer) write(key string, rest []string, fields ...*int64) {
	var text []byte
	empty := len(rest) == 0
	for _, field := range fields {
		text, empty = append(strconv.AppendInt(text, *field, 10), ' '), empty && *field == 0
	}
	if empty {
		text = nil
	}
	h.data.Set(key, append(text, strings.Join(rest, " ")...))
}

// hash returns a positive number for a text.
func hash(text string) int64 {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(text)) // never fails
	return int64(sum.Sum64()>>24) + 1
}
