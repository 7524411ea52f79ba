// Heal is an automation that repairs nodes. It drains one that fails a health check, requeues its jobs ahead of the
// queue, reboots it, and resumes it once it passes its checks and a test. It keeps out a node that fails again soon, or
// on which jobs fail that succeed elsewhere. When many nodes fail one check together, it only warns. With the grants
// action:check and action:blame, it also reruns a failed job if one of its nodes is at fault.
package main

import (
	_ "embed"
	"hash/fnv"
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
		Name: "heal", Version: "0.2.2", ConfigSchema: schema,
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
	data *abi.Data
	now  int64
}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	h := healer{answer, r.Data, r.Now}
	for _, e := range r.Events {
		switch {
		case e.Tag == "test" && len(e.Nodes) > 0: // its result, or its refusal
			h.tested(e.Nodes[0], e.Reason)
		case e.Kind == abi.EventEnding:
			h.checkNodesOf(e.Job)
		case e.Kind == abi.EventChecked && e.Job != nil:
			h.decide(e.Job, e.Faults)
		case e.Kind == abi.EventRequeued && e.Job.State == "NODE_FAIL" && !e.Job.Blamed:
			h.requeue(e.Job.ID, e.Job.Attempt, e.Job.Message)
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
		h.review(r.Nodes, r.Behind)
		h.forgetJobs()
		h.forgetReruns()
	}
}

func (h *healer) requeue(job uint64, attempt uint32, reason string) {
	reason = "restart after a fault: " + reason
	h.Do(abi.Action{
		Kind: abi.ActionRequeue, Job: job, Attempt: attempt, Ahead: true, KeepSeconds: uint32(settings.keep / 1000),
		Reason: strings.ToValidUTF8(reason[:min(len(reason), abi.MaxSentence)], ""),
	})
}

// onNode acts on a node, and asks for a call that shows the result.
func (h *healer) onNode(kind, node, reason string) {
	h.Do(abi.Action{Kind: kind, Nodes: []string{node}, Reason: reason})
	h.Wake(h.now)
}

func (h *healer) actedOnNodes() bool {
	for i := range h.Actions {
		if len(h.Actions[i].Nodes) > 0 && h.Actions[i].Kind != abi.ActionBlame {
			return true
		}
	}
	return false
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
