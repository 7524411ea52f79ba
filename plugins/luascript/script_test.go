package luascript

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	sdkjson "github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// declared returns a script whose function run has this body, in line 2.
func declared(kind, keys, body string) string {
	return "rowel." + kind + " { " + keys + " run = function(request, config)\n" + body + "\nend }"
}

// try loads a script and runs one test, whose body is in line 2.
func try(script, test string) error {
	s, err := Load("a", "a.lua", map[string]string{"a.lua": script, "lib/b.lua": "return { fail = function()\n\nerror('no') end }"})
	if err != nil {
		return err
	}
	results, err := s.Test("a_test.lua", map[string]string{"a_test.lua": "test('t', function()\n" + test + "\nend)"})
	if err != nil {
		return err
	}
	return results[0].Err
}

func TestMistakesInAScriptAreErrorsWithTheirLine(t *testing.T) {
	gate := func(body string) string { return declared("gate", "", body) }
	check := func(body string) string { return declared("check", "", body) }
	automation := func(body string) string {
		return declared("automation", `inputs = {"job-ends", "state"}, grants = {"action:cancel"}, config = {limit = 1},`, body)
	}
	calls := map[string]string{
		"rowel.gate": `call {jobs = {{id = 7}}}`, "rowel.chec": `call {}`, "rowel.auto": `call {events = {{kind = "ended", job = {id = 7}}}}`,
	}
	for script, want := range map[string]string{
		"local x = 1 -- and no more":                               "a.lua declares no plugin",
		"local x = 1\nx = = 2":                                     "a.lua:2: syntax error",
		"rowel.gate {}":                                            "a.lua:1: rowel.gate requires the function run",
		"rowel.gates {}":                                           `a.lua:1: rowel: unknown field "gates": use gate,`,
		gate("") + gate(""):                                        "a.lua:3: a script declares one plugin",
		"rowel.state.get('k')":                                     "a.lua:1: state and feeds are available only in the function run",
		declared("gate", "input = {},", ""):                        `a.lua:1: rowel.gate: unknown field "input": use inputs,`,
		declared("gate", "inputs = 'nodes',", ""):                  `a.lua:1: rowel.gate.inputs: expected a list, got "nodes"`,
		declared("gate", "inputs = {'job-ends'},", ""):             `a.lua:1: unknown input "job-ends"`,
		declared("gate", "grants = {'read:/'},", ""):               "a.lua:1: a rule declares no grants",
		declared("gate", "on_failure = 'keep',", ""):               `a.lua:1: invalid on_failure "keep": use allow or deny`,
		declared("automation", "on_failure = 'x',", ""):            "a.lua:1: an automation has no on_failure",
		declared("check", "severity = 'mild',", ""):                `a.lua:1: invalid severity "mild"`,
		declared("gate", "config = {files = 1},", ""):              "a.lua:1: invalid key files in config",
		declared("gate", "names = {n = 'node'},", ""):              "a.lua:1: names.n: config has no such",
		declared("gate", "config = {f = print},", ""):              "a.lua:1: config.f: expected a string",
		gate("print(request.jobs[1].usr)"):                         `a.lua:2: unknown field "usr": use user,`,
		gate("request.jobs[1].user = 'x'"):                         "a.lua:2: cannot set user",
		gate("print(request.nodes)"):                               `a.lua:2: undeclared input "nodes"`,
		gate("rowel.state.get('k')"):                               `a.lua:2: undeclared input "state"`,
		gate("rowel.feed('f')"):                                    `a.lua:2: undeclared input "feed:f"`,
		gate("rowel.state.of('b')"):                                `a.lua:2: undeclared input "state:b"`,
		gate("rowel.defer(8, 'r')"):                                "a.lua:2: job 8 is not in request.jobs",
		gate("rowel.defer(request.jobs[1], 'r')"):                  "a.lua:2: job ID: expected a non-negative integer of 64 bits, got a record",
		gate("return rowel.defer(7, ' ')"):                         "a.lua:2: a reason is required",
		gate("rowel.defer(7, 'r', -1)"):                            "a.lua:2: elements: expected a non-negative integer",
		gate("rowel.exclude({7}, {'n', {}}, 'r')"):                 "a.lua:2: nodes[2]: expected a string, got a table",
		gate("rowel.exclude({7}, {n = true}, 'r')"):                "a.lua:2: nodes: expected a list",
		gate("rowel.act {}"):                                       "a.lua:2: rowel.act is only for the function run of rowel.automation",
		gate("return {}"):                                          "a.lua:1: run returned a table: return nothing",
		gate("assert(io.open('/etc/hosts'))"):                      "a.lua:2: /etc/hosts: only the function run of a health check can read files",
		gate("io.popen('id')"):                                     "a.lua:2: unsupported call io.popen",
		gate("require 'posix'"):                                    "a.lua:2: module 'posix' not found",
		gate("require('lib.b').fail()"):                            "lib/b.lua:3: no",
		gate("while true do end"):                                  "a.lua:2: instruction limit exceeded",
		check("return false"):                                      "a.lua:1: run returned a boolean",
		check("print(request.commands)"):                           `a.lua:2: undeclared input "commands"`,
		check("assert(io.open('/proc/stat'))"):                     "a.lua:2: open /proc/stat: Permission denied",
		check("rowel.publish('a-b', 1)"):                           `a.lua:2: invalid name "a-b"`,
		check("rowel.publish('a', '1')"):                           "a.lua:2: value: expected a number",
		check("rowel.publish('a', 1, 7)"):                          "a.lua:2: job 7 is not in request.facts.running",
		check("for i = 0, 32 do rowel.publish(i, 1) end"):          "a.lua:2: too many values",
		automation("print(config.limt)"):                           `a.lua:2: config: unknown field "limt": use limit`,
		automation("print(request.events[1].job.request)"):         `a.lua:2: undeclared input "requests"`,
		automation("print(#request.pending)"):                      `a.lua:2: undeclared input "pending"`,
		automation("rowel.act {set = {time_second = 1}}"):          `a.lua:2: action.set: unknown field "time_second": use time_seconds,`,
		automation("rowel.act {kind='cancel', job=7, reason='r'}"): "a.lua:2: the cluster would refuse cancel: job 7 is finished",
		automation("print(request.running)"):                       `a.lua:2: undeclared input "measured"`,
		automation("rowel.act {kind = 'cancle'}"):                  "a.lua:2: action (cancle): unknown kind",
		automation("rowel.act {kind = 'cancel', jbo = 7}"):         `a.lua:2: action: unknown field "jbo": use job,`,
		automation("rowel.act {kind = 'cancel', job = 7}"):         "a.lua:2: action (cancel): a reason is required",
		automation("rowel.act {job = 7.5}"):                        "a.lua:2: action.job: expected a non-negative integer",
		automation("rowel.act {attempt = 2^32}"):                   "a.lua:2: action.attempt: expected a non-negative integer of 32 bits",
		automation("rowel.act({}, {})"):                            "a.lua:2: too many arguments",
		automation("rowel.act {kind='run', command='x'}"):          `a.lua:2: action (run) requires the grant "command:x"`,
		automation("rowel.wake(os.time() + 60)"):                   "a.lua:2: invalid time",
		automation("rowel.state.set('', 1)"):                       "a.lua:2: invalid state key",
		automation("rowel.state.set('k', {[7] = true})"):           "a.lua:2: cannot encode the key 7",
		automation("rowel.state.set('k', 0/0)"):                    "a.lua:2: cannot encode",
		automation("t = {} t.t = t rowel.json.encode(t)"):          "a.lua:2: cannot encode as JSON: a table contains itself",
		automation("rowel.state.set('k', ('x'):rep(2^20))"):        "a.lua:2: state limit",
		automation("rowel.json.decode('{')"):                       "a.lua:2: JSON: expected a key",

		automation("for i = 0, 1024 do rowel.act {kind = 'cancel', job = 8, reason = 'r'} end"): "a.lua:2: too many actions",
	} {
		if err := try(script, calls[script[:10]]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot  %v\nwant %s", script, err, want)
		}
	}
}

func TestAWrongExpectationOrRequestFailsATest(t *testing.T) {
	script := declared("automation", `inputs = {"job-ends"}, grants = {"action:hold"}, config = {limit = 1},`,
		`rowel.act {kind = "hold", job = 7, reason = "too big"}`)
	for test, want := range map[string]string{
		`expect(call {timer = true}.actions, {})`:                         `expected [], got [{"kind":"hold"`,
		`expect(call {timer = true}, {})`:                                 `expected [], got {"actions"`,
		`expect(call {timer = true}, {actions = {{job = 8}}})`:            "actions[1].job: expected 8, got 7",
		`expect(call {timer = true}, {actions = {{kind = "hol"}}})`:       `actions[1].kind: expected "hol", got "hold"`,
		`expect(call {timer = true}, {actions = {{reason = "small"}}})`:   `actions[1].reason: expected "small"`,
		`expect(call {timer = true}, {actions = {{job = 7}, {job = 7}}})`: "actions: expected [",
		`expect(call {timer = true}, {action = {}})`:                      `unknown field "action"`,
		`expect({a = 1, b = 2}, {a = 1})`:                                 `expected {"a":1}, got {"a":1,"b":2}`,
		`expect(nil, false)`:                                              "expected false, got nil",
		`assert(false, "mine")`:                                           "mine",
		`call {events = {{kind = "ended", job = {stat = ""}}}}`:           `request.events[1].job: unknown field "stat"`,
		`call {events = {{kind = "started"}}}`:                            "the script would not be called",
		`given {config = {limt = 2}}`:                                     `config: unknown field "limt"`,
		`given {config = {limit = "2"}}`:                                  "config.limit: expected a number",
		`call {events = {{kind = "ending"}}}`:                             "the event ending requires the grant",
		`given {feed = {}}`:                                               `given: unknown field "feed"`,
	} {
		if err := try(script, test); err == nil || !strings.HasPrefix(err.Error(), "a_test.lua:2: "+want) {
			t.Errorf("%s\ngot  %v\nwant %s", test, err, want)
		}
	}
}

func TestScriptsReachTheirInputsAndData(t *testing.T) {
	for script, test := range map[string]string{
		declared("check", `inputs = {"commands", "state"},`, `
			local last, now = rowel.state.get("errors"), tonumber(request.commands[1].stdout)
			rowel.state.set("errors", now)
			assert(request.facts.gpus == nil and request.facts.load1 == 0 and request.facts.labels.rack == nil)
			for _, job in ipairs(request.facts.running) do rowel.publish("errors", now, job.id) end
			if last and now > last then return "new errors" end`): `
			given {grants = {"command:count"}}
			local function count(n) return call {commands = {{name = "count", stdout = n}}, facts = {running = {{id = 9}}}} end
			expect(count(5), {verdict = "fit", values = {jobs = {[9] = {errors = 5}}}})
			expect(count(6), {verdict = "unfit", reason = "new errors"})`,

		declared("check", `severity = "closed",`, `return "it is full"`): `expect(call {}, {verdict = "unfit", closed = true})`,

		declared("gate", `inputs = {"feed:r*", "state:budget", "state"},`, `
			assert(seen == nil and rowel.feed("rest") == nil)
			seen = true
			local racks, updated = rowel.feed("racks")
			rowel.state.set("a/1", {racks = rowel.json.decode(racks), left = rowel.state.of("budget").lab, updated = updated})
			rowel.state.set("b", rowel.hint(request.jobs[1], "rack"))
			rowel.state.set("keys", rowel.state.keys("a/"))
			assert(rowel.state.free() < 2^20 and not rowel.hint(request.jobs[1], "rac"))
			rowel.defer(1, "slowly", 2)
			assert(request.jobs[1].name ~= "bad")`): `
			given {feeds = {racks = '{"n1": ["r1", true, 1.5]}'}, state_of = {budget = {lab = 3}}}
			assert(not pcall(call, {jobs = {{id = 1, name = "bad"}}}))
			expect(state("keys"), nil)
			expect(call {jobs = {{id = 1, hints = {"rack=a=b"}}}}.deferred, {{jobs = {1}, allow = 2}})
			expect(state("a/1"), {racks = {n1 = {"r1", true, 1.5}}, left = 3, updated = NOW})
			expect({state("b"), state("keys")}, {"a=b", {"a/1"}})`,

		declared("automation", `inputs = {"nodes", "measured"}, grants = {"node-command:x"},`, `
			local fields = {}
			for name, value in pairs(request.running[1]) do fields[name] = value end
			assert(fields.id == 4e9 and fields.account == "" and request.nodes == request.nodes and os.time() * 1000 == request.now)
			rowel.act {kind = "run", command = "x", on_node = true, nodes = request.running[1].nodes, stdin = rowel.json.encode(request.nodes)}
			rowel.wake(request.now + 2000)
			rowel.wake(request.now + 999.5)`): `
			expect(call {now = NOW + 1000, timer = true, nodes = {{name = "n1", cpus = 2}}, running = {{id = 4e9, nodes = {"n1"}}}},
				{wake_at = NOW + 2000, actions = {{on_node = true, nodes = {"n1"}, stdin = '[{"name":"n1","cpus":2}]'}}})`,
	} {
		if err := try(script, test); err != nil {
			t.Errorf("%s\n%v", script, err)
		}
	}
}

func TestStampedPluginTakesOnlyScriptsOfItsDeclaration(t *testing.T) {
	source := func(keys, reason string) map[string]string {
		return map[string]string{"a.lua": declared("gate", keys, "rowel.defer(1, '"+reason+" ' .. config.n)")}
	}
	s, err := Load("a", "a.lua", source("config = {n = 1},", "old"))
	if err != nil {
		t.Fatal(err)
	}
	manifest := s.manifest("1.0.0", false)
	text, _ := json.Marshal(map[string]string{"manifest": string(manifest), "script": "a.lua"})
	stamp, _ := sdkjson.Parse(text)
	gate := stamped(stamp).(sdk.Gate)
	if got := sdk.Describe(gate); !bytes.Equal(got, manifest) {
		t.Errorf("the manifest is %s, want %s", got, manifest)
	}
	config := func(files map[string]string) []byte {
		text, _ := json.Marshal(map[string]any{"files": files, "n": 5})
		return text
	}
	answer := sdktest.Gate(t, gate, string(config(source("config = {n = 2},", "new"))), abi.GateRequest{Jobs: []abi.GateJob{{ID: 1}}})
	if len(answer.Deferred) != 1 || answer.Deferred[0].Reason != "new 5" {
		t.Errorf("an edited script answers %+v", answer)
	}
	for _, files := range []map[string]string{nil, source("inputs = {'nodes'}, config = {n = 1},", "new")} {
		if sdk.SetUp(gate, config(files)) == nil {
			t.Errorf("it takes the files %q", files)
		}
	}
}

func FuzzStamp(f *testing.F) {
	f.Add(append(append([]byte("\x00asm\x01\x00\x00\x00\x01\x01\x00\x0b\x15\x01"), locator.before[:]...), 0, 0, 0x40, 0))
	f.Add([]byte("\x00asm\x01\x00\x00\x00\x0b\xff"))
	f.Fuzz(func(t *testing.T, module []byte) {
		stamped, err := stamp(module, map[string]any{"script": "a.lua"})
		if err == nil && !(bytes.Contains(module, locator.before[:]) && bytes.Contains(stamped, []byte(`{"script":"a.lua"}`))) {
			t.Errorf("%q became %q", module, stamped)
		}
	})
}
