package luascript

import (
	"fmt"
	"strings"
	"testing"
)

func TestMistakesInARuleAreErrorsWithTheirLine(t *testing.T) {
	for keys, want := range map[string]string{
		"":                                             "a.lua:1: rowel.rule requires one of the functions",
		"defer = print, run = print":                   "a.lua:1: rowel.rule requires one of the functions",
		"scor = print":                                 `a.lua:1: rowel.rule: unknown field "scor": use score,`,
		"score = 1":                                    "a.lua:1: rowel.rule.score: expected a function",
		"score = print, inputs = {'scoring'}":          `a.lua:1: unknown input "scoring"`,
		"\nscore = function() end":                     "a.lua:2: score returned a nil: return a number",
		"\nscore = function() return '1' end":          "a.lua:2: score returned a string",
		"\ndefer = function() return true end":         "a.lua:2: defer returned a boolean: return the reason",
		"\nexclude = function() return 1 end":          "a.lua:2: exclude returned a number",
		"\nprefer = function() return 'n' end":         "a.lua:2: prefer returned a string",
		"\nscore = function(j) return j.nodez end":     `a.lua:2: unknown field "nodez"`,
		"\nscore = function(j) return j.request end":   `a.lua:2: undeclared input "requests"`,
		"\ndefer = function() rowel.defer(1) end":      "a.lua:2: rowel.defer is only for the function run",
		"\ndefer = function() return 'r', 2e9 end":     "a.lua:2: defer returned a number: return the end in Unix milliseconds",
		"\nscore = function(j, c) return c.counts end": "a.lua:2: counts requires the function count",
		"\nprefer = function(j, n) return n.free end":  `a.lua:2: undeclared input "free"`,
		"count = print":                                "a.lua:1: rowel.rule requires one of the functions",
		"\nscore = function() while 1 do end end":      "a.lua:2: instruction limit exceeded",
	} {
		err := try("rowel.rule { "+keys+" }", `call {jobs = {{id = 1}}, nodes = {{name = "n"}}}`)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot  %v\nwant %s", keys, err, want)
		}
	}
}

func TestRuleAnswersForEachJobAndNode(t *testing.T) {
	err := try(`rowel.rule {
		inputs = {"requests"}, config = {weight = 2},
		score = function(job, cluster, config) return config.weight * job.factors.age / job.cpus + job.request.nice end,
		defer = function(job) return job.user == "bob" and "not bob" end,
		exclude = function(job, node)
			if node.name == "b" and job.gpus == 0 and job.request.constraint ~= "any" then return "for GPUs" end
		end,
		prefer = function(job, node) if job.gpus > 0 then return node.gpus end end,
	}`, `
		local answer = call { nodes = {{name = "a"}, {name = "b", gpus = 4}}, jobs = {
			{id = 1, gpus = 1, cpus = 2, factors = {age = 3}}, {id = 2, user = "bob"}, {id = 3, cpus = 1, request = {nice = 5}},
			{id = 4, request = {constraint = "any"}}, {id = 5}, {id = 6, gpus = 1},
		} }
		expect(answer, {
			scores = {3, 0, 5, 0, 0, 0}, deferred = {{jobs = {2}, reason = "not bob"}},
			excluded = {{jobs = {3, 5}, nodes = {"b"}, reason = "for GPUs"}}, preferred = {{jobs = {1, 6}, scores = {0, 4}}},
		})`)
	if err != nil {
		t.Error(err)
	}
}

func TestNodeFunctionsAreCalledOnceForAlikeJobs(t *testing.T) {
	err := try(`calls = 0
		rowel.rule { exclude = function(job) calls = calls + 1 assert(calls <= 3) return job.user end }`,
		`local jobs = {}
		for id = 1, 50 do jobs[id] = {id = id, user = "u" .. id % 2} end
		expect(#call {jobs = jobs, nodes = {{name = "n"}}}.excluded, 2)`)
	if err != nil {
		t.Error(err)
	}
}

func TestScriptCannotExhaustTheMemoryOfACommand(t *testing.T) {
	for _, script := range []string{
		`local s = string.rep("x", 2^33)`,
		`local s = "x" while true do s = s .. s end`,
		`local s, t = ("x"):rep(2^20), {} for i = 1, 9999 do t[i] = s end s = table.concat(t)`,
		`local s, t = ("x"):rep(2^20), {} for i = 1, 9999 do t[i] = s .. i end`,
	} {
		if err := try(script, ""); err == nil || !strings.Contains(err.Error(), "a.lua:1: memory limit exceeded") {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestRuleSeesTheClockOfEachCall(t *testing.T) {
	err := try(`local loaded = os.time()
		rowel.rule { score = function(job, cluster) return loaded + os.time() - cluster.now / 1000 end }`,
		`for now = 1000, 2000, 1000 do expect(call {now = now, jobs = {{id = 1}}}.scores, {now / 1000}) end`)
	if err != nil {
		t.Error(err)
	}
}

func TestEachJobHasAnInstructionLimitOfItsOwn(t *testing.T) {
	loop := fmt.Sprintf("for i = 1, %d do end", maxSteps/4)
	err := try("rowel.rule { score = function() "+loop+" return 1 end }",
		`local jobs = {}
		for id = 1, 5 do jobs[id] = {id = id} end
		expect(call {jobs = jobs}.scores, {1, 1, 1, 1, 1})`)
	if err != nil {
		t.Error(err)
	}
}
