//go:build !wasip1

package luascript

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// TestResult is the outcome of one test of a script.
type TestResult struct {
	Name    string
	Printed []string // by the test and by the script
	Err     error    // nil: it passed
}

// Test runs the tests in the file main, which files holds with its modules. An error means that the file has no tests,
// or fails outside of them.
func (s *Script) Test(main string, files map[string]string) (results []TestResult, _ error) {
	compiled, err := interp.NewFiles(files)
	if err != nil {
		return nil, err
	}
	suite := &Script{text: files, files: compiled}
	for n, count := 0, 1; n < count; n++ { // each test has an interpreter and a state of its own
		t := newTester(s, suite)
		_, err := t.Run("dofile", lua.LString(main))
		if count = len(t.tests); err == nil && n >= count {
			err = fmt.Errorf(`%s has no tests: add test("name", function() ... end)`, main)
		}
		if err != nil {
			t.Close()
			return nil, err
		}
		_, err = t.Invoke(t.tests[n].run)
		t.Close()
		results = append(results, TestResult{t.tests[n].name, t.printed, err})
	}
	return results, nil
}

// tester runs one test, and stands in for the cluster.
type tester struct {
	*interp.State
	*bridge.Records
	script  *Script
	tests   []testCase
	printed []string

	refusals plancheck.Refusals

	now    int64
	config json.Value
	data   *abi.Data
	grants []string
	files  map[string]string
}

type testCase struct {
	name string
	run  *lua.LFunction
}

func newTester(script, suite *Script) *tester {
	t := &tester{script: script, now: synthetic.Now, data: new(abi.Data), grants: script.Grants, files: map[string]string{}}
	t.State = interp.New(suite.files, interp.Host{
		Now: time.UnixMilli(t.now).UTC(), Steps: maxSteps, Print: t.print, Warn: t.print,
		Command: func(string) (string, bool) { return "", false },
	})
	t.Records = bridge.NewRecords(t.LState, func(*lua.LState, reflect.Type, string) {})
	t.SetField(t.GetGlobal("package"), "searchpath", t.NewFunction(suite.findModule))
	t.SetGlobal("NOW", lua.LNumber(t.now))
	t.SetFuncs(t.G.Global, functions{
		"given": t.given, "call": t.call, "expect": t.expect,
		"state": func(l *lua.LState) int { return interp.Return(l, stateValue(l, t.data.Get(stateKey(l)))) },
		"test": func(l *lua.LState) int {
			t.tests = append(t.tests, testCase{l.CheckString(1), l.CheckFunction(2)})
			return 0
		},
	})
	return t
}

func (t *tester) print(text string) { t.printed = append(t.printed, text) }

func (t *tester) given(l *lua.LState) int {
	given := argument[struct {
		Config  *lua.LTable            `json:"config"`
		Grants  []string               `json:"grants"`
		State   *lua.LTable            `json:"state"`
		StateOf map[string]*lua.LTable `json:"state_of"`
		Feeds   map[string]string      `json:"feeds"`
		Files   map[string]string      `json:"files"`
	}](l, 1, "given")
	if given.Config != nil {
		t.configure(l, given.Config)
	}
	if given.State != nil {
		t.data = abi.NewData(t.encodeState(l, t.data.State(), given.State), t.data.Feeds()...)
	}
	for name, state := range given.StateOf {
		t.data.PutFeed(abi.InputStateOf+name, t.encodeState(l, abi.State{}, state).Encode(), t.now)
	}
	for name, content := range given.Feeds {
		t.data.PutFeed(name, []byte(content), t.now)
	}
	t.grants = slices.Concat(t.grants, given.Grants)
	maps.Copy(t.files, given.Files)
	return 0
}

// configure refuses what the plugin's schema does.
func (t *tester) configure(l *lua.LState, config *lua.LTable) {
	defaults := bridge.Strict(l, "config", l.NewTable())
	for key, value := range bridge.Pairs(t.script.Config) {
		defaults.RawSet(key, value)
	}
	for key, value := range bridge.Pairs(config) {
		if wanted := l.GetTable(defaults, key).Type(); wanted != value.Type() {
			l.RaiseError("config.%s: expected a %s, got %s", key, wanted, bridge.Describe(value))
		}
	}
	t.config, _ = json.Parse(t.AppendJSON(l, nil, config, 0)) // it was just encoded
}

func (t *tester) encodeState(l *lua.LState, state abi.State, values *lua.LTable) abi.State {
	for key, value := range bridge.Pairs(values) {
		var err error
		state, err = state.With([]abi.Entry{{Key: key.String(), Value: t.AppendJSON(l, nil, value, 0)}})
		bridge.Must(l, err)
	}
	return state
}

// call calls the script as a cluster would, and returns its answer.
func (t *tester) call(l *lua.LState) int {
	if l.GetTop() == 0 {
		l.Push(l.NewTable())
	}
	data := t.data.Clone()
	around := surroundings{config: t.config, data: data, print: t.print, read: t.read, list: t.list}
	var request, answer any
	switch t.script.kind {
	case abi.KindGate:
		return interp.Return(l, t.ToLua(reflect.ValueOf(t.callRule(l, around))))
	case abi.KindCheck:
		request, answer = t.checkRequest(l), new(abi.CheckAnswer)
	default:
		described := t.automationRequest(l)
		r := synthetic.Declared(*described, t.script.Inputs)
		if !r.Timer && len(r.Events) == 0 {
			l.RaiseError("the script would not be called: set timer = true, or give an event that its inputs select")
		}
		request, answer, around.vet = r, new(abi.AutomationAnswer), t.vet(described)
	}
	bridge.Must(l, t.script.run(request, answer, around))
	t.data.Commit(data.Changes())
	return interp.Return(l, t.ToLua(reflect.ValueOf(answer)))
}

// callRule makes the calls that a rule gets, and returns all their answers as one. A function's error for a job is raised.
func (t *tester) callRule(l *lua.LState, around surroundings) *abi.GateAnswer {
	request, answer := t.gateRequest(l), new(abi.GateAnswer)
	ask := func(r abi.GateRequest, answer *abi.GateAnswer) {
		bridge.Must(l, t.script.run(&r, answer, around))
		if len(answer.Errors) > 0 {
			l.RaiseError("%s", answer.Errors[0].Reason)
		}
	}
	if slices.Contains(t.script.Inputs, abi.InputCounts) && request.Counts == nil {
		counting, counted := *request, abi.GateAnswer{}
		counting.Counting, counting.Jobs = true, request.Running
		ask(counting, &counted)
		request.Counts = abi.SumCounts(counted.Counted)
	}
	ask(*request, answer)
	t.data.Commit(around.data.Changes())
	if slices.Contains(t.script.Inputs, abi.InputCosts) && !request.Starting {
		costing := *request
		costing.Costing, costing.Jobs = true, request.Running
		ask(costing, answer)
	}
	if slices.Contains(t.script.Inputs, abi.InputScoring) && !request.Starting {
		request.Scoring = true
		ask(*request, answer)
	}
	for i, score := range answer.Scores {
		if math.Abs(score) == math.MaxFloat64 { // as the rule has returned it
			answer.Scores[i] = math.Copysign(math.Inf(1), score)
		}
	}
	return answer
}

// setClock makes a request's time that of the later ones, or gives it the present time if it has none.
func (t *tester) setClock(now *int64) {
	t.now = cmp.Or(*now, t.now)
	*now = t.now
}

func (t *tester) gateRequest(l *lua.LState) *abi.GateRequest {
	r := argument[abi.GateRequest](l, 1, "request")
	t.setClock(&r.Now)
	r.Scoring, r.Costing = false, false
	for i := range r.Jobs {
		r.Jobs[i].Elements = max(r.Jobs[i].Elements, 1)
		r.Jobs[i].Attempt = max(r.Jobs[i].Attempt, 1)
		r.Jobs[i].Request = cmp.Or(r.Jobs[i].Request, &abi.Submission{})
	}
	for i := range r.Running {
		r.Running[i].Attempt = max(r.Running[i].Attempt, 1)
		r.Running[i].Request = cmp.Or(r.Running[i].Request, &abi.Submission{})
	}
	for i := range r.Nodes {
		node := &r.Nodes[i]
		node.Free = cmp.Or(node.Free, &abi.FreeResources{CPUs: node.CPUs, MemoryMiB: node.MemoryMiB, GPUs: node.GPUs})
	}
	return &r
}

func (t *tester) checkRequest(l *lua.LState) *abi.CheckRequest {
	r := argument[abi.CheckRequest](l, 1, "request")
	t.setClock(&r.Now)
	for _, result := range r.Commands {
		if grant := abi.GrantCommandPrefix + result.Name; !slices.Contains(t.grants, grant) {
			l.RaiseError("the command requires the grant %q: add it to grants, in the script or with given", grant)
		}
	}
	return &r
}

func (t *tester) automationRequest(l *lua.LState) *abi.AutomationRequest {
	r := argument[abi.AutomationRequest](l, 1, "request")
	t.setClock(&r.Now)
	for i := range r.Events {
		r.Events[i].At = cmp.Or(r.Events[i].At, r.Now)
		if !synthetic.IsGranted(&r.Events[i], t.grants) {
			l.RaiseError("the event ending requires the grant %q: add it to grants", abi.GrantActionPrefix+abi.ActionHoldEnd)
		}
	}
	return &r
}

// vet returns a function that judges the actions of one call as the cluster would.
func (t *tester) vet(described *abi.AutomationRequest) func(abi.Action) error {
	refusals := t.refusals.For(t.script.name, described)
	return func(action abi.Action) error {
		if err := plancheck.Granted([]abi.Action{action}, t.grants); err != nil {
			return fmt.Errorf("%s: add it to grants, in the script or with given", oneAction(err))
		}
		if refused := refusals([]abi.Action{action}); len(refused) > 0 {
			return errors.New("the cluster would refuse " + refused[0].Reason)
		}
		return nil
	}
}

// access returns the error of the host for a path that no grant covers.
func (t *tester) access(name string) error {
	for _, grant := range t.grants {
		granted, isRead := strings.CutPrefix(grant, abi.GrantReadPrefix)
		if isRead && strings.HasPrefix(path.Clean(name)+"/", strings.TrimSuffix(granted, "/")+"/") {
			return nil
		}
	}
	return errors.New("open " + name + ": Permission denied (no read: grant covers it)")
}

func (t *tester) read(name string) (string, error) {
	if err := t.access(name); err != nil {
		return "", err
	}
	content, found := t.files[path.Clean(name)]
	if !found {
		return "", &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return content, nil
}

func (t *tester) list(dir string) (names []string, _ error) {
	if err := t.access(dir); err != nil {
		return nil, err
	}
	for file := range t.files {
		if below, inside := strings.CutPrefix(file, strings.TrimSuffix(path.Clean(dir), "/")+"/"); inside {
			name, _, _ := strings.Cut(below, "/")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
