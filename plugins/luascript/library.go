package luascript

import (
	"math"
	"reflect"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

// kindRule is the name of abi.KindGate in messages.
const kindRule = "rule"

type functions = map[string]lua.LGFunction

// library returns the table rowel. Its functions check what the host would refuse, so that the error has a line.
func (c *call) library() *lua.LTable {
	table := func(name string, members functions) *lua.LTable {
		return bridge.Strict(c.LState, name, c.SetFuncs(c.NewTable(), members))
	}
	rowel := table("rowel", functions{
		"rule":       c.declareRule,
		"gate":       c.declare(abi.KindGate, abi.OnFailureAllow, abi.OnFailureDeny),
		"check":      c.declare(abi.KindCheck, abi.OnFailureKeep, abi.OnFailureDrain),
		"automation": c.declare(abi.KindAutomation),

		"defer": c.deferJob, "exclude": c.exclude, "publish": c.publish, "list": c.listDir, "act": c.act, "wake": c.wake,
		"feed": c.feed, "hint": hint, "has": has,
	})
	rowel.RawSetString("json", table("rowel.json", functions{"encode": c.EncodeJSON, "decode": bridge.DecodeJSON}))
	rowel.RawSetString("state", table("rowel.state", functions{
		"get": c.stateGet, "set": c.stateSet, "keys": c.stateKeys, "free": c.stateFree, "of": c.stateOf,
	}))
	return rowel
}

// answerOf returns the call's answer if it is of the kind that a function is for, which takes at most so many arguments.
func answerOf[Answer any](c *call, l *lua.LState, function, kind string, arguments int) *Answer {
	answer, ok := c.answer.(*Answer)
	if !ok || c.declared.rule != nil {
		l.RaiseError("rowel.%s is only for the function run of rowel.%s", function, kind)
	}
	if l.GetTop() > arguments {
		l.RaiseError("too many arguments to rowel.%s: it takes %d", function, arguments)
	}
	return answer
}

// argument converts argument n, which is called name.
func argument[T any](l *lua.LState, n int, name string) (value T) {
	bridge.Must(l, bridge.Fill(reflect.ValueOf(&value).Elem(), l.Get(n), name))
	return value
}

func (c *call) act(l *lua.LState) int {
	answer := answerOf[abi.AutomationAnswer](c, l, "act", abi.KindAutomation, 1)
	action := argument[abi.Action](l, 1, "action")
	action.Reason = strings.ToValidUTF8(action.Reason[:min(len(action.Reason), abi.MaxSentence)], "")
	if err := plancheck.Actions([]abi.Action{action}); err != nil {
		l.RaiseError("%s", oneAction(err))
	}
	if len(answer.Actions) == abi.MaxActions {
		l.RaiseError("too many actions: the limit is %d in a call; leave the others to the next, with rowel.wake", abi.MaxActions)
	}
	if c.vet != nil {
		bridge.Must(l, c.vet(action))
	}
	answer.Do(action)
	return 0
}

// oneAction returns the text of an error about a list of one action, without its number.
func oneAction(err error) string { return strings.Replace(err.Error(), "action 1 ", "action ", 1) }

func (c *call) wake(l *lua.LState) int {
	answer := answerOf[abi.AutomationAnswer](c, l, "wake", abi.KindAutomation, 1)
	at := math.Ceil(float64(l.CheckNumber(1)))
	if !isTime(at, c.now) {
		l.RaiseError("invalid time %s: expected Unix milliseconds, such as request.now + 60000", l.Get(1))
	}
	answer.Wake(int64(at))
	return 0
}

// isTime reports whether a number can be in Unix milliseconds. A duration or a time in seconds would lie in 1970.
func isTime(at float64, now int64) bool { return at >= float64(now)/2 && at <= float64(abi.Never) }

func (c *call) deferJob(l *lua.LState) int {
	answer := answerOf[abi.GateAnswer](c, l, "defer", kindRule, 3)
	job, allowed := argument[uint64](l, 1, "job ID"), uint32(0)
	if l.Get(3) != lua.LNil {
		allowed = argument[uint32](l, 3, "elements")
	}
	c.checkPending(l, job)
	answer.DeferAfter(job, allowed, reason(l, 2))
	return 0
}

func (c *call) exclude(l *lua.LState) int {
	answer := answerOf[abi.GateAnswer](c, l, "exclude", kindRule, 3)
	jobs := argument[[]uint64](l, 1, "job IDs")
	c.checkPending(l, jobs...)
	answer.Exclude(argument[[]string](l, 2, "nodes"), reason(l, 3), jobs...)
	return 0
}

func reason(l *lua.LState, n int) string {
	text := argument[string](l, n, "reason")
	if strings.TrimSpace(text) == "" {
		l.RaiseError("a reason is required")
	}
	return text
}

func (c *call) checkPending(l *lua.LState, jobs ...uint64) {
	if c.pending == nil {
		asked := c.request.(*abi.GateRequest).Jobs
		c.pending = make(map[uint64]bool, len(asked))
		for i := range asked {
			c.pending[asked[i].ID] = true
		}
	}
	for _, job := range jobs {
		if !c.pending[job] {
			l.RaiseError("job %d is not in request.jobs", job)
		}
	}
}

func (c *call) publish(l *lua.LState) int {
	values := answerOf[abi.CheckAnswer](c, l, "publish", abi.KindCheck, 3).Values
	name, value := l.CheckString(1), argument[float64](l, 2, "value")
	if name == "" || len(name) > abi.MaxValueName || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") != "" {
		l.RaiseError("invalid name %.80q: use up to %d of a-z, 0-9 and _", name, abi.MaxValueName)
	}
	var job uint64
	if l.GetTop() == 3 {
		job = argument[uint64](l, 3, "job ID")
		if !slices.ContainsFunc(c.request.(*abi.CheckRequest).Facts.Running, func(j abi.NodeJob) bool { return j.ID == job }) {
			l.RaiseError("job %d is not in request.facts.running", job)
		}
		values.SetJob(job, name, value)
	} else {
		values.SetNode(name, value)
	}
	if max(len(values.Node), len(values.Jobs[job])) > abi.MaxValues {
		l.RaiseError("too many values: the limit is %d for the node and for each job", abi.MaxValues)
	}
	return 0
}

func (c *call) listDir(l *lua.LState) int {
	answerOf[abi.CheckAnswer](c, l, "list", abi.KindCheck, 1)
	names, err := c.list(l.CheckString(1))
	if err != nil {
		return interp.Return(l, lua.LNil, lua.LString(err.Error()))
	}
	return interp.Return(l, c.ToLua(reflect.ValueOf(names)))
}

func hint(l *lua.LState) int {
	prefix := l.CheckString(2) + "="
	if hints, ok := l.GetField(l.CheckAny(1), "hints").(*lua.LTable); ok {
		for _, item := range bridge.Pairs(hints) {
			if value, found := strings.CutPrefix(item.String(), prefix); found {
				return interp.Return(l, lua.LString(value))
			}
		}
	}
	return interp.Return(l, lua.LNil)
}

// has reports whether a list holds a string, such as a node's feature.
func has(l *lua.LState) int {
	wanted := l.CheckAny(2)
	for _, item := range bridge.Pairs(l.CheckTable(1)) {
		if item == wanted {
			return interp.Return(l, lua.LTrue)
		}
	}
	return interp.Return(l, lua.LFalse)
}
