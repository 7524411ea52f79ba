package sdk

import (
	"unicode/utf8"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Check is a health check: a plugin that reports whether a node can run jobs. The node's agent calls it
// periodically.
type Check struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see the Input constants of package abi.
	Inputs []string

	// Grants lists the permissions that the check needs in addition to the node's facts, such as "read:/proc". The
	// check cannot be activated unless the operator grants them. The operator can grant more.
	Grants []string

	// OnFailure is the fallback if the check itself fails: abi.OnFailureKeep or abi.OnFailureDrain. It is
	// required.
	OnFailure string

	// Judge returns the reason why the node is broken, or "" if it is not. The reason is one sentence, with the
	// measured values. An automation may evict the jobs of a broken node, and reboot it.
	Judge func(node *abi.CheckRequest) (unfit string)

	// Closes is like Judge, but for conditions that only close the node to new jobs, such as those that a job can cause
	// by ordinary use. It is called unless Judge has returned a reason. A check needs at least one of the two.
	Closes func(node *abi.CheckRequest) (unfit string)

	// Measure, if set, is called after Judge and Closes, and publishes values for the node and its jobs.
	Measure func(node *abi.CheckRequest, values *abi.CheckValues)
}

func (c Check) describe() []byte     { return c.manifest(abi.KindCheck, c.Inputs, c.Grants, c.OnFailure) }
func (c Check) configure() Configure { return c.Configure }

func (c Check) work(request, out []byte) []byte {
	node := decode(request, readCheckRequest)
	reason, closed := c.find(node)

	out = append(out[:0], '{')
	out = json.AppendField(out, "verdict")
	if reason == "" {
		out = append(out, `"fit"`...)
	} else {
		out = append(out, `"unfit"`...)
		out = json.AppendString(json.AppendField(out, "reason"), cut(reason))
		if closed {
			out = append(json.AppendField(out, "closed"), "true"...)
		}
	}
	if c.Measure != nil {
		var values abi.CheckValues
		c.Measure(node, &values)
		out = appendCheckValues(out, &values)
	}
	return append(out, '}')
}

// find returns the reason why the node is unhealthy, or "". With a reason, closed reports whether it came from Closes.
// find panics if the check has neither Judge nor Closes.
func (c Check) find(node *abi.CheckRequest) (reason string, closed bool) {
	if c.Closes == nil {
		return c.Judge(node), false
	}
	if c.Judge != nil {
		if broken := c.Judge(node); broken != "" {
			return broken, false
		}
	}
	return c.Closes(node), true
}

// cut truncates s to the host's limit of abi.MaxSentence bytes, without splitting a UTF-8 character.
func cut(s string) string {
	if len(s) <= abi.MaxSentence {
		return s
	}
	end := abi.MaxSentence
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end]
}
