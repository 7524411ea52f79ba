package main

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

type job = abi.Submission

// configFor returns a configuration whose two hooks run body, which is on line 2.
func configFor(body string, options map[string]any) string {
	config := map[string]any{"files": map[string]string{
		"job_submit.lua": "function slurm_job_modify(j, rec, parts, uid)\n" + body + `
			end
			function slurm_job_submit(j, parts, uid) return slurm_job_modify(j, nil, parts, uid) end
			function show(...) slurm.log_user(("%s"):rep(select("#", ...), " "), ...) end`,
		"lib/site.lua": "return {limit = 90}",
		"users.txt":    "eve\nada\n",
	}}
	maps.Copy(config, options)
	text, _ := json.Marshal(config)
	return string(text)
}

// requestFor returns a request in which the fields of a JSON object are given.
func requestFor(t *testing.T, given string) abi.AdmissionRequest {
	r := abi.AdmissionRequest{
		Now: 1e12, UTCOffset: 3600, User: "ada", UID: 1000, Groups: []string{"ada", "physics"}, DefaultAccount: "lab",
		Job: job{JobName: "sim", Partition: "main", Account: "lab", QOS: "low", Nodes: 1, Tasks: 1, CPUsPerTask: 1},
		Partitions: []abi.Partition{
			{Name: "main", Default: true}, {Name: "gpu", MaxTimeSeconds: 7200}, {Name: "own", Allow: &abi.Access{Users: []string{"eve"}}},
		},
		Reservations: []abi.Reservation{{Name: "course", End: 120_000, Users: []string{"ada", "eve"}}},
	}
	var names map[string]any
	for _, to := range []any{&r.Job, &names} {
		if err := json.Unmarshal([]byte("{"+given+"}"), to); err != nil {
			t.Fatal(err)
		}
	}
	for name := range names {
		r.Job.Given = append(r.Job.Given, name)
	}
	return r
}

func summary(a abi.AdmissionAnswer) string {
	if a.Set != nil {
		set, _ := json.Marshal(a.Set)
		return a.Message + string(set)
	}
	return strings.TrimPrefix(a.Verdict+": ", "accept: ") + a.Message
}

func TestSubmit(t *testing.T) {
	for _, c := range [][3]string{ // given, script, result
		{``, `show(j.partition, j.account, j.default_account, j.min_nodes, j.cpus_per_task, j.shared)`, "nil nil lab 4294967294 65534 65534"},
		{``, `show(j.pn_min_memory == slurm.NO_VAL64, j.min_mem_per_node, j.begin_time, j.reboot, j.typo)`, "true nil 0 65534 nil"},
		{`"nodes":1,"mem_mib":0,"time_seconds":0`, `show(j.min_nodes, j.max_nodes, j.min_mem_per_node, j.time_limit)`, "1 1 0 4294967295"},
		{`"exclusive":true,"hold":true,"mail_type":"END,FAIL"`, `show(j.shared, j.priority, j.mail_type, j.user_name, uid)`, "0 0 6 ada 1000"},
		{`"mem_per_cpu_mib":500`, `show(j.min_mem_per_cpu, j.pn_min_memory & slurm.MEM_PER_CPU ~= 0)`, "500 true"},
		{`"gres":"gpu:2,nic:1"`, `show(j.gres)`, "gpu:2,nic:1"},
		{`"gres":"gpu:2,nic:1"`, `show(j.tres_per_node:match("^gres/gpu.*"))`, "gres/gpu:2,gres/nic:1"},
		{`"gres_per_job":"gpu:2"`, `show(j.tres_per_job:match("gres:gpu:(%d)"))`, "2"},
		{`"script":"#!","argv":["a"]`, `show(j.argc, j.argv[1], j.script)`, "2 a #!"},
		{``, `show(parts.gpu.max_time, parts.main.flag_default, parts.own, slurm.reservations.course.users)`, "120 1 nil ada,eve"},
		{``, `show(os.date("%H:%M"), slurm.time_str2mins("1-0:30"), io.popen("id -Gn " .. uid):read())`, "02:46 1470 ada physics"},
		{``, `show(require("lib.site").limit, require("site").limit, dofile("/etc/slurm/lib/site.lua").limit)`, "90 90 90"},
		{``, `for user in io.lines("/etc/slurm/users.txt") do show(user) end return slurm.ERROR`, "reject: eve\nada"},
		{``, `return slurm.ESLURM_INVALID_GRES`, "reject: job_submit.lua returned ESLURM_INVALID_GRES"},
		{`"time_seconds":90`, `j.time_limit = j.time_limit; return slurm.SUCCESS`, ""},
		{``, `j.time_limit = "20"; j.begin_time = os.time() + 1; show(j.time_limit)`, `20{"time_seconds":1200,"begin":1000000001000}`},
		{``, `j.min_nodes = 2; j.ntasks_per_node = 4`, `{"nodes":2,"ntasks":8,"ntasks_per_node":4}`},
		{``, `j.num_tasks = 4`, `{"ntasks":4,"max_nodes":4}`},
		{``, `j.account = "art"; j.nice = slurm.NICE_OFFSET + 5`, `{"account":"art","qos":"","nice":5}`},
		{`"mem_per_cpu_mib":5`, `j.pn_min_memory = 2048`, `{"mem_mib":2048,"mem_per_cpu_mib":0}`},
		{``, `j.shared = 0; j.gres = "gres/gpu=2"; j.req_switch = 1`, `{"exclusive":true,"gres":"gpu:2","hints":["switches=1"]}`},
		{``, `j.admin_comment = "x"; j.bitflags = j.bitflags | slurm.GRES_DISABLE_BIND`, `{"disable_binding":true,"admin_comment":"x"}`},
		{`"script":"#!"`, `show(j.std_in); j.std_in = j.std_in`, "/dev/null"},
		{`"script":"#!"`, `j.std_in = "/in"; show(j.std_in)`, `/in{"input":"/in"}`},
		{``, `j.tres_per_task = "cpu=2,gres/gpu=1"`, `{"cpus_per_task":2,"gres_per_task":"gpu:1"}`},
		{``, `show(io.popen("ls -1 /etc/lib/*.lua"):read(), io.popen("ls /etc/lib/"):read())`, "/etc/lib/site.lua site.lua"},
		{``, `show(io.popen("cat /etc/users.txt"):read(), io.popen("id -u ada"):read())`, "eve 1000"},
		{``, `j.shared = 2`, `{"exclusive_user":true}`},
		{``, `j.bitflags = j.bitflags | slurm.SPREAD_JOB; j.priority = 0; j.mail_type = 4`, `{"spread_job":true,"hold":true,"mail_type":"FAIL"}`},
		{`"environment":["A=1"]`, `j.environment.B = j.environment.A; j.environment.A = nil`, `{"environment":["B=1","A"]}`},
		{`"partition":"main","partition_list":"main,gpu"`, `show(j.partition)`, "main,gpu"},
		{`"partition":"main","partition_list":"main,gpu"`, `if j.partition == "gpu" then show("no") return 1 end`, "reject: in partition gpu: no"},
	} {
		if got := summary(sdktest.Admit(t, rule, configFor(c[1], nil), requestFor(t, c[0]))); got != c[2] {
			t.Errorf("%s\n got %s\nwant %s", c[1], got, c[2])
		}
	}
}

func TestFieldsFollowSlurmVersion(t *testing.T) {
	r := requestFor(t, `"cpus_per_task":4,"gres_per_task":"gpu:1","ntasks_per_node":1`)
	for version, want := range map[string]string{
		"": "cpu=4,gpu:1 1", "20.11": "gpu:1 1", "22.05.8": "gres:gpu:1 1", "23.02": "gres:gpu:1 4294967294",
		"23.11": "cpu:4,gres/gpu:1 4294967294", "25.05": "cpu=4,gres/gpu=1 4294967294",
	} {
		config := configFor(`show(j.tres_per_task, j.num_tasks)`, map[string]any{"slurm_version": version})
		if got := summary(sdktest.Admit(t, rule, config, r)); got != want {
			t.Errorf("%q: got %s, want %s", version, got, want)
		}
	}
}

func TestX11IsNoFieldAsInSlurm(t *testing.T) {
	got := summary(sdktest.Admit(t, rule, configFor(`show(j.x11)`, nil), requestFor(t, `"partition":"gpu"`)))
	if got != "nil" {
		t.Error(got)
	}
}

func TestModifySeesOnlyTheChange(t *testing.T) {
	r := requestFor(t, `"partition":"gpu","time_seconds":6000`)
	r.Update = &abi.Update{JobID: 7, State: "PENDING", UID: 5, Old: r.Job, Fields: []string{"time_seconds"}}
	r.Update.Old.TimeSeconds = 600
	body := `show(j.partition, j.time_limit, rec.partition, rec.time_limit, rec.job_id, uid); j.time_limit = slurm.NO_VAL`
	if got := summary(sdktest.Admit(t, rule, configFor(body, nil), r)); got != `nil 100 gpu 10 7 5{"time_seconds":600}` {
		t.Error(got)
	}
}

func TestErrorsNameTheFieldAndLine(t *testing.T) {
	const rejected = "reject: script error: job_submit.lua:2: "
	for _, c := range []struct {
		body, want string
		options    map[string]any
	}{
		{`j.burst_buffer = "x"`, rejected + "unsupported field: cannot set job_desc.burst_buffer", nil},
		{`j.user_id = 0`, rejected + "unsupported field: cannot set job_desc.user_id", nil},
		{`j.shared = 3`, rejected + `unsupported value "3" for job_desc.shared`, nil},
		{`pairs(slurm.jobs)`, rejected + "unsupported field slurm.jobs", nil},
		{`io.popen("sinfo")`, rejected + `unsupported call io.popen("sinfo")`, nil},
		{`show(j.typo)`, rejected + "unsupported field job_desc.typo", map[string]any{"strict": true}},
		{`j.extra = "x"; show(j.extra)`, "x", map[string]any{"ignore_fields": []string{"extra"}}},
		{`error("x")`, "script error, job accepted unchanged: job_submit.lua:2: x", map[string]any{"on_error": "allow"}},
	} {
		if got := summary(sdktest.Admit(t, rule, configFor(c.body, c.options), requestFor(t, ""))); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s\n got %s\nwant %s", c.body, got, c.want)
		}
	}
}

func TestCallsShareNoGlobals(t *testing.T) {
	body := `show(seen, string.seen, slurm.seen, require("site").seen); seen, string.seen, slurm.seen, require("site").seen = 1, 1, 1, 1`
	r := requestFor(t, "")
	sdktest.Admit(t, rule, configFor(body, nil), r)
	if got := summary(judge(&r)); got != "nil nil nil nil" {
		t.Error(got)
	}
}

func TestBrokenScriptIsRefusedAtActivation(t *testing.T) {
	for config, want := range map[string]string{
		`{}`: "--file", `{"files":{"a.lua":"\nif then"}}`: "a.lua:2:", `{"files":{"a.lua":""}}`: "does not define",
		`{"files":{"a.lua":"require 'b'"}}`: "a.lua:1: module 'b' not found",
	} {
		if err := sdk.SetUp(rule, []byte(config)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", config, err, want)
		}
	}
}

func FuzzParseMinutes(f *testing.F) {
	f.Add("1-2:03:04")
	f.Fuzz(func(t *testing.T, text string) {
		if n := parseMinutes(text); n < 0 {
			t.Errorf("%q is %v minutes", text, n)
		}
	})
}

func FuzzOptionsAloneAmendNothing(f *testing.F) {
	f.Add("cpu-freq=low-9:ondemand delay-boot=1:2 gres=gpu ntasks-per-gpu=2 mail-type=all")
	f.Fuzz(func(t *testing.T, options string) {
		r := requestFor(t, "")
		r.Options = strings.Fields(options)
		if set := newDescriptor(&r).amendment(); set != (abi.Amendment{}) {
			t.Errorf("%q amend %+v", options, set)
		}
	})
}

func TestEveryFieldOfJobDescExistsInTheABI(t *testing.T) {
	for name, f := range fields {
		d := &descriptor{request: &abi.AdmissionRequest{}, stored: true}
		if f.setText != nil {
			f.setText(d, "1")
		} else {
			f.setNumber(d, 1)
		}
		if f.get(d) == nil {
			t.Errorf("%s has no value", name)
		}
	}
}
