package luascript

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// ruleFunctions are the keys that rowel.rule has in place of run.
type ruleFunctions struct {
	Score   *lua.LFunction `json:"score"`
	Defer   *lua.LFunction `json:"defer"`
	Exclude *lua.LFunction `json:"exclude"`
	Prefer  *lua.LFunction `json:"prefer"`
}

// declareRule is rowel.rule, which declares a gate.
func (c *call) declareRule(l *lua.LState) int {
	var functions ruleFunctions
	declared := struct {
		*declaration
		*ruleFunctions
	}{c.newDeclaration(l, abi.KindGate), &functions}
	bridge.Must(l, bridge.Fill(reflect.ValueOf(&declared).Elem(), l.CheckTable(1), "rowel.rule"))
	if functions == (ruleFunctions{}) || declared.Run != nil {
		l.RaiseError("rowel.rule requires one of the functions score, defer, exclude and prefer, and has no function run")
	}
	c.accept(l, declared.declaration, abi.OnFailureAllow, abi.OnFailureDeny)
	c.declared.rule = &functions
	c.declared.Inputs = (&ruleCall{call: c}).rule().Gate().Inputs
	return 0
}

// ruleCall answers one request with the functions of a rule.
type ruleCall struct {
	*call
	shared []lua.LValue // the last arguments of each function: the request and the configuration
	err    error        // the first; no function is called after it

	// The functions for nodes are called again only for a job that differs in a field that they have read.
	read    [][]int
	watched lua.LValue // the job of the last such call
	nodes   map[*sdk.Node]lua.LValue
}

func (c *call) judgeByRule(request *abi.GateRequest, answer *abi.GateAnswer) error {
	r := &ruleCall{call: c, shared: []lua.LValue{c.ToLua(reflect.ValueOf(request)), c.configuration()}, nodes: map[*sdk.Node]lua.LValue{}}
	r.rule().Gate().Judge(request, answer)
	return r.err
}

func (r *ruleCall) rule() sdk.Rule {
	functions, rule := r.declared.rule, sdk.Rule{Inputs: r.declared.Inputs, Class: r.class}
	if f := functions.Score; f != nil {
		rule.Score = func(job *sdk.Job, _ *sdk.Cluster) float64 { return r.number("score", f, r.ToLua(reflect.ValueOf(job))) }
	}
	if f := functions.Defer; f != nil {
		rule.Defer = func(job *sdk.Job, _ *sdk.Cluster) string { return r.reason("defer", f, r.ToLua(reflect.ValueOf(job))) }
	}
	if f := functions.Exclude; f != nil {
		rule.Exclude = func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
			return r.reason("exclude", f, r.watched, r.node(node))
		}
	}
	if f := functions.Prefer; f != nil {
		rule.Prefer = func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) float64 {
			return r.number("prefer", f, r.watched, r.node(node))
		}
	}
	return rule
}

// class implements sdk.Rule.Class, which precedes the calls for a job's nodes. If those read a further field, no later
// class equals this one.
func (r *ruleCall) class(job *sdk.Job) string {
	value := reflect.ValueOf(job).Elem()
	r.watched = r.Watch(value, func(path []int) {
		if !slices.ContainsFunc(r.read, func(known []int) bool { return slices.Equal(known, path) }) {
			r.read = append(r.read, path)
		}
	})
	var class []byte
	for _, path := range r.read {
		class = fmt.Appendf(class, "%#v,", value.FieldByIndex(path))
	}
	return string(class)
}

func (r *ruleCall) node(node *sdk.Node) lua.LValue {
	if r.nodes[node] == nil {
		r.nodes[node] = r.ToLua(reflect.ValueOf(node))
	}
	return r.nodes[node]
}

// invoke calls one of the rule's functions, with an instruction limit of its own.
func (r *ruleCall) invoke(f *lua.LFunction, arguments ...lua.LValue) (result lua.LValue) {
	if r.err == nil {
		r.Refill(time.UnixMilli(r.now).UTC())
		result, r.err = r.Invoke(f, append(arguments, r.shared...)...)
	}
	return result
}

func (r *ruleCall) number(name string, f *lua.LFunction, arguments ...lua.LValue) float64 {
	result := r.invoke(f, arguments...)
	number, isNumber := result.(lua.LNumber)
	if r.err == nil && !isNumber && (result != lua.LNil || name == "score") {
		r.err = resultError(name, f, result, "a number")
	}
	return float64(number)
}

func (r *ruleCall) reason(name string, f *lua.LFunction, arguments ...lua.LValue) string {
	result := r.invoke(f, arguments...)
	reason, isText := result.(lua.LString)
	if r.err == nil && !isText && lua.LVAsBool(result) {
		r.err = resultError(name, f, result, "the reason as a string, or nil")
	}
	return string(reason)
}
