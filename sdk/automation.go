package sdk

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Automation is a plugin that reacts to events and to a timer with actions. The leader calls it.
type Automation struct {
	Info
	Configure Configure

	// Inputs names the events and other inputs that the plugin reads; see abi.AutomationInputs.
	Inputs []string

	// Grants lists the actions and commands that it needs, such as "action:cancel" or "command:export". It cannot be
	// activated unless the operator grants them. The operator can grant more.
	Grants []string

	// React adds its actions to the answer. It must keep what it needs later in r.Data, not in variables.
	React func(r *abi.AutomationRequest, answer *abi.AutomationAnswer)
}

func (a Automation) describe() []byte     { return a.manifest(abi.KindAutomation, a.Inputs, a.Grants, "") }
func (a Automation) configure() Configure { return a.Configure }

func (a Automation) work(request, out []byte) []byte {
	d := json.NewDecoder(request)
	r := readAutomation(d)
	if err := d.End(); err != nil {
		panic("read the request: " + err.Error())
	}
	var answer abi.AutomationAnswer
	a.React(r, &answer)
	out = appendNumber(append(out[:0], '{'), "wake_at", answer.WakeAt)
	out = append(json.AppendField(out, "actions"), '[')
	for i := range answer.Actions {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendAction(out, &answer.Actions[i])
	}
	return append(out, "]}"...)
}

func appendAction(out []byte, a *abi.Action) []byte {
	out = append(out, '{')
	for _, field := range [...][2]string{
		{"kind", a.Kind},
		{"reason", cut(a.Reason)},
		{"tag", a.Tag},
		{"key", a.Key},
		{"value", a.Value},
		{"power", a.Power},
		{"command", a.Command},
		{"stdin", a.Stdin},
		{"account", a.Account},
		{"resource", a.Resource},
		{"user", a.User},
		{"scope", a.Scope},
		{"holder", a.Holder},
	} {
		if field[1] != "" {
			out = json.AppendString(json.AppendField(out, field[0]), field[1])
		}
	}
	out = appendNumber(appendNumber(out, "job", int64(a.Job)), "attempt", int64(a.Attempt))
	out = appendNumber(appendNumber(out, "keep_seconds", int64(a.KeepSeconds)), "seconds", a.Seconds)
	out = appendFlag(appendFlag(out, "ahead", a.Ahead), "on_node", a.OnNode)
	out = appendFlag(appendFlag(out, "retry", a.Retry), "remove", a.Remove)
	out = appendFlag(appendFlag(out, "undrain", a.Undrain), "split", a.Split)
	out = appendFlag(appendNumber(out, "signal", int64(a.Signal)), "with_previous", a.WithPrevious)
	if a.Set != nil {
		out = append(appendAmendment(append(json.AppendField(out, "set"), '{'), a.Set), '}')
	}
	return append(appendList(out, "nodes", a.Nodes), '}')
}

// appendNumber appends a field unless it is 0.
func appendNumber(out []byte, field string, n int64) []byte {
	if n == 0 {
		return out
	}
	return strconv.AppendInt(json.AppendField(out, field), n, 10)
}

// appendFlag appends a field unless it is false.
func appendFlag(out []byte, field string, set bool) []byte {
	if !set {
		return out
	}
	return append(json.AppendField(out, field), "true"...)
}
