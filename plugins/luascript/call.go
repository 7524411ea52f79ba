package luascript

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cron"
	"github.com/rowelhq/rowel/sdk/json"
)

// maxSteps limits the instructions of a call. An endless loop reaches it before the default deadline, so that the error
// has a line.
const maxSteps = 5_000_000

// surroundings is what a call can reach. The zero value is enough for a script's top level.
type surroundings struct {
	now    int64
	zone   *time.Location // nil: UTC
	config json.Value
	data   *abi.Data
	print  func(text string)
	read   func(path string) (string, error)
	list   func(dir string) ([]string, error)
	vet    func(abi.Action) error // nil: the cluster judges the actions
}

func (s *surroundings) time() time.Time { return time.UnixMilli(s.now).In(cmp.Or(s.zone, time.UTC)) }

// call is one run of a script. Except for a rule, each has its own interpreter, so no globals survive it.
type call struct {
	*interp.State
	surroundings
	*bridge.Records
	declared declaration

	request, answer any             // pointers to the ABI's structs; nil at the top level
	pending         map[uint64]bool // the jobs of a rule's request, on first use
}

// newCall returns an interpreter in which the script has not run yet.
func (s *Script) newCall() *call {
	c := &call{}
	c.State = interp.New(s.files, interp.Host{Steps: maxSteps, Print: c.log, Warn: c.log, Read: c.readFile})
	c.Records = bridge.NewRecords(c.LState, c.checkInput)
	c.SetGlobal("rowel", c.library())
	c.SetField(c.GetGlobal("package"), "searchpath", c.NewFunction(s.findModule))
	c.SetField(c.GetGlobal("io"), "popen", c.NewFunction(func(l *lua.LState) int {
		l.RaiseError("unsupported call io.popen: define a command in config.hcl, and grant it")
		return 0
	}))
	return c
}

// start runs the script's top level. The caller must close the call, or make it idle.
func (s *Script) start(around surroundings) (*call, error) {
	c := s.idle
	if c == nil {
		c = s.newCall()
	}
	s.idle, *c = nil, call{State: c.State, Records: c.Records, surroundings: around}
	c.Refill(around.time())
	_, err := c.Run("dofile", lua.LString(s.main))
	if err == nil && c.declared.kind == "" {
		err = fmt.Errorf("%s declares no plugin: call rowel.rule, rowel.check or rowel.automation; "+
			"pass a job_submit.lua to the plugin lua with --file", s.main)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// run answers a request. Both are pointers to the ABI's structs for the script's kind.
func (s *Script) run(request, answer any, around surroundings) error {
	around.now = reflect.ValueOf(request).Elem().FieldByName("Now").Int()
	if r, isRule := request.(*abi.GateRequest); isRule && slices.Contains(s.Inputs, abi.InputTimeZone) {
		around.zone = cron.Zone(r.TimeZone)
	}
	c, err := s.start(around)
	if err != nil {
		return err
	}
	c.request, c.answer = request, answer
	if c.declared.rule != nil {
		s.idle = c
		return c.judgeByRule(request.(*abi.GateRequest), answer.(*abi.GateAnswer))
	}
	defer c.Close()
	verdict, isCheck := answer.(*abi.CheckAnswer)
	if isCheck {
		*verdict = abi.CheckAnswer{Verdict: abi.VerdictFit, Values: &abi.CheckValues{}}
	}
	result, err := c.Invoke(c.declared.Run, c.ToLua(reflect.ValueOf(request)), c.configuration())
	switch {
	case err != nil || result == lua.LNil:
		return err
	case !isCheck:
		return resultError("run", c.declared.Run, result, "nothing")
	case result.Type() != lua.LTString:
		return resultError("run", c.declared.Run, result, "nil if the node is healthy, and else the reason")
	case result.String() != "":
		verdict.Verdict, verdict.Reason = abi.VerdictUnfit, result.String()
		verdict.Closed = c.declared.Severity == severityClosed
	}
	return nil
}

func resultError(name string, function *lua.LFunction, result lua.LValue, expected string) error {
	f := cmp.Or(function.Proto, &lua.FunctionProto{SourceName: "[builtin]"})
	return fmt.Errorf("%s:%d: %s returned a %s: return %s", f.SourceName, f.LineDefined, name, result.Type(), expected)
}

// log drops what the top level prints, because each call runs that again.
func (c *call) log(text string) {
	if c.request != nil {
		c.print(text)
	}
}

func (c *call) readFile(path string) (string, error) {
	if _, isCheck := c.request.(*abi.CheckRequest); !isCheck {
		return "", fmt.Errorf("%s: only the function run of a health check can read files; use config or a feed", path)
	}
	return c.read(path)
}

// checkInput raises an error for a field of the request that is empty only because its input is not declared.
func (c *call) checkInput(l *lua.LState, of reflect.Type, field string) {
	switch {
	case field == "request" && (of == reflect.TypeFor[abi.JobInfo]() || of == reflect.TypeFor[abi.GateJob]()):
		c.require(l, abi.InputRequests)
	case field == abi.InputFree && of == reflect.TypeFor[abi.GateNode]():
		c.require(l, abi.InputFree)
	case of != reflect.TypeOf(c.request).Elem():
	case field == abi.InputCounts:
		c.Misread = true
		l.RaiseError("counts requires the function count, which cannot read them itself")
	case field == "running" && c.declared.kind == abi.KindAutomation:
		c.require(l, abi.InputMeasured)
	case slices.Contains(inputsOf(c.declared.kind), field):
		c.require(l, field)
	}
}

// inputsOf returns the inputs of a kind, besides state and feeds.
func inputsOf(kind string) []string {
	switch kind {
	case abi.KindGate:
		return []string{abi.InputNodes, abi.InputRunning, abi.InputRequests, abi.InputFree, abi.InputTimeZone}
	case abi.KindCheck:
		return []string{abi.InputCommands}
	}
	return abi.AutomationInputs()
}

func (c *call) require(l *lua.LState, input string) {
	if !slices.Contains(c.declared.Inputs, input) {
		c.Misread = true
		l.RaiseError("undeclared input %q: add it to inputs", input)
	}
}

// findModule replaces package.searchpath, by which require finds a file.
func (s *Script) findModule(l *lua.LState) int {
	name := l.CheckString(1)
	file := strings.ReplaceAll(name, ".", "/") + ".lua"
	if _, found := s.text[file]; found {
		return interp.Return(l, lua.LString(file))
	}
	return interp.Return(l, lua.LNil, lua.LString("module '"+name+"' not found: put "+file+" beside the script, and require it by a literal name"))
}
