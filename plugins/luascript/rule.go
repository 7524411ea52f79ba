package luascript

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// minSeconds is the least number that is taken for a time, although in the wrong unit: September 2001 in Unix seconds.
const minSeconds = 1e9

// ruleFunctions are the keys that rowel.rule can have in place of run.
type ruleFunctions struct {
	Score   *lua.LFunction `json:"score"`
	Defer   *lua.LFunction `json:"defer"`
	Exclude *lua.LFunction `json:"exclude"`
	Prefer  *lua.LFunction `json:"prefer"`
	Count   *lua.LFunction `json:"count"`

	PreemptCost *lua.LFunction `json:"preempt_cost"`
}

// declareRule is rowel.rule. With the function run, it equals rowel.gate.
func (c *call) declareRule(l *lua.LState) int {
	var functions ruleFunctions
	declared := struct {
		*declaration
		*ruleFunctions
	}{c.newDeclaration(l, abi.KindGate), &functions}
	bridge.Must(l, bridge.Fill(reflect.ValueOf(&declared).Elem(), l.CheckTable(1), "rowel.rule"))
	decides := functions != ruleFunctions{Count: functions.Count}
	onlyRuns := declared.Run != nil && functions == ruleFunctions{}
	if !onlyRuns && (!decides || declared.Run != nil) {
		l.RaiseError("rowel.rule requires one of the functions score, defer, exclude, prefer and preempt_cost, or else only run")
	}
	c.accept(l, declared.declaration, abi.OnFailureAllow, abi.OnFailureDeny)
	if decides {
		c.declared.rule = &functions
		c.declared.Inputs = (&ruleCall{call: c}).rule().Gate().Inputs
	}
	return 0
}

// ruleCall answers one request with the functions of a rule.
type ruleCall struct {
	*call
	shared    []lua.LValue // the last arguments of each function: the request and the configuration
	exhausted error        // a function has reached a limit, which fails the call; none is called after it
	until     int64        // from the last call of defer

	// The functions for nodes are called again only for a job that differs in a field that they have read.
	read    [][]int
	watched lua.LValue // the job of the last such call
	nodes   map[*sdk.Node]lua.LValue
}

func (c *call) judgeByRule(request *abi.GateRequest, answer *abi.GateAnswer) error {
	cluster := c.ToLua(reflect.ValueOf(request))
	if c.declared.rule.Count != nil && !request.Counting {
		bridge.RecordOf(cluster).Replace("counts", c.countsOf(request))
	}
	r := &ruleCall{call: c, shared: []lua.LValue{cluster, c.configuration()}, nodes: map[*sdk.Node]lua.LValue{}}
	r.rule().Gate().Judge(request, answer)
	return r.exhausted
}

// countsOf returns a table that follows the request's counts, and has 0 for any other key.
func (c *call) countsOf(request *abi.GateRequest) *lua.LTable {
	get := func(_ *lua.LState, key string) lua.LValue { return lua.LNumber(request.Counts[key]) }
	set := func(l *lua.LState, key string, _ lua.LValue) {
		l.RaiseError("cannot set counts[%q]: return the amount from the function count", key)
	}
	counts := bridge.Computed(c.LState, c.NewTable(), get, set)
	counts.Metatable.(*lua.LTable).RawSetString("__pairs", c.NewFunction(func(l *lua.LState) int {
		return interp.Return(l, l.GetGlobal("next"), c.ToLua(reflect.ValueOf(request.Counts)), lua.LNil)
	}))
	return counts
}

func (r *ruleCall) rule() sdk.Rule {
	functions, rule := r.declared.rule, sdk.Rule{Inputs: r.declared.Inputs, Class: r.class}
	if f := functions.Score; f != nil {
		rule.Score = func(job *sdk.Job, _ *sdk.Cluster) float64 {
			return r.number(abi.FunctionScore, f, r.ToLua(reflect.ValueOf(job)))
		}
	}
	if functions.Defer != nil {
		rule.Defer = r.deferral
		rule.Until = func(*sdk.Job, *sdk.Cluster) int64 { return r.until }
	}
	if f := functions.Exclude; f != nil {
		rule.Exclude = func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) string {
			result, _ := r.invoke(f, r.watched, r.node(node))
			return r.reason(abi.FunctionExclude, f, result)
		}
	}
	if f := functions.Prefer; f != nil {
		rule.Prefer = func(_ *sdk.Job, node *sdk.Node, _ *sdk.Cluster) float64 {
			return r.number(abi.FunctionPrefer, f, r.watched, r.node(node))
		}
	}
	if f := functions.PreemptCost; f != nil {
		rule.PreemptCost = func(job *sdk.Job, _ *sdk.Cluster) float64 {
			return r.number(abi.FunctionPreemptCost, f, r.ToLua(reflect.ValueOf(job)))
		}
	}
	if functions.Count != nil {
		rule.Count = r.count
	}
	return rule
}

func (r *ruleCall) deferral(job *sdk.Job, _ *sdk.Cluster) string {
	f := r.declared.rule.Defer
	result, end := r.invoke(f, r.ToLua(reflect.ValueOf(job)))
	reason := r.reason(abi.FunctionDefer, f, result)
	r.until = 0
	// Any other second result is ignored, such as the count from string.gsub.
	if at, isNumber := end.(lua.LNumber); isNumber && reason != "" && at >= minSeconds {
		if !isTime(float64(at), r.now) {
			r.fail(resultError(abi.FunctionDefer, f, end, "the end in Unix milliseconds, such as os.time(date) * 1000"))
		}
		r.until = int64(math.Ceil(float64(at)))
	}
	return reason
}

func (r *ruleCall) count(job *sdk.Job, _ *sdk.Cluster, add func(key string, amount float64)) {
	f := r.declared.rule.Count
	result, _ := r.invoke(f, r.ToLua(reflect.ValueOf(job)))
	amounts, isTable := result.(*lua.LTable)
	if !isTable {
		if result != lua.LNil {
			r.fail(resultError(abi.FunctionCount, f, result, "a table of amounts, such as { [job.account] = job.cpus }"))
		}
		return
	}
	for key, value := range bridge.Pairs(amounts) {
		amount, isNumber := value.(lua.LNumber)
		if !isNumber {
			r.fail(resultError(abi.FunctionCount, f, value, "a number for each key"))
		}
		add(key.String(), float64(amount))
	}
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
func (r *ruleCall) invoke(f *lua.LFunction, arguments ...lua.LValue) (first, second lua.LValue) {
	if r.exhausted != nil {
		return lua.LNil, lua.LNil
	}
	r.Refill(r.time())
	r.Misread = false
	first, second, err := r.InvokeForTwo(f, append(arguments, r.shared...)...)
	if err != nil && r.Exhausted() {
		r.exhausted = err
		return lua.LNil, lua.LNil
	}
	if err != nil {
		r.fail(err)
	}
	return first, second
}

// fail ends the function for the current job, as sdk.Rule describes.
func (r *ruleCall) fail(err error) {
	panic(abi.JobError{Reason: strings.Join(strings.Fields(err.Error()), " "), Mistake: r.Misread})
}

func (r *ruleCall) number(name string, f *lua.LFunction, arguments ...lua.LValue) float64 {
	result, _ := r.invoke(f, arguments...)
	number, isNumber := result.(lua.LNumber)
	if r.exhausted == nil && !isNumber && (result != lua.LNil || name == abi.FunctionScore) {
		r.fail(resultError(name, f, result, "a number"))
	}
	return float64(number)
}

func (r *ruleCall) reason(name string, f *lua.LFunction, result lua.LValue) string {
	reason, isText := result.(lua.LString)
	if !isText && lua.LVAsBool(result) {
		r.fail(resultError(name, f, result, "the reason as a string, or nil"))
	}
	return string(reason)
}
