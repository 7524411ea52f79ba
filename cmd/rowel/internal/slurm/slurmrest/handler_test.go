package slurmrest

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

const specification = `
licenses = "matlab:2"
partition "main" {
  nodes   = "n1"
  default = true
}
qos "normal" {}
account "physics" {}
account "biology" {}
rights { others_jobs = "hidden" }
jobs { refuse_infeasible = false }
`

func TestAPI(t *testing.T) {
	t.Setenv("SBATCH_PARTITION", "of-the-server")
	t.Setenv("SLURM_CLUSTERS", "of-the-server")
	s := newSite(t)
	s.write("cluster.hcl", specification)
	s.run("apply", "--yes", "cluster.hcl")
	s.run("scontrol", "create", "ReservationName=later", "StartTime=now+10days", "Duration=60", "Nodes=n1", "Accounts=physics")
	testChangesSince(s) // first, while no other job changes the queue
	for name, test := range map[string]func(site){
		"run": testRun, "update": testUpdate, "signal": testSignal, "records": testRecords, "errors": testErrors,
		"privacy": testPrivacy, "token": testToken, "components": testComponents,
		"versions": testVersions,
	} {
		t.Run(name, func(t *testing.T) { test(site{t, s.dir, s.address, s.token, s.version}) })
	}
}

func testRun(s site) {
	id := s.submit("#SBATCH -J unread\nsrun echo $1 $OWN $SBATCH_PARTITION $SLURM_UMASK\nexit 3",
		`"name": "run", "tasks": 2, "argv": ["x", "arg"], "account": "biology", "time_limit": 5, "tres_per_node": "gres/gpu:1"`,
	).want(200, "errors=[]", "warnings.*.source=[slurm_v0042_post_job_submit]").at("job_id")
	s.await("the job's records", func() bool {
		r := s.get(database + "job/" + id)
		return r.at("jobs.0.state.current") == "[FAILED]" && r.at("jobs.0.steps.*.step.name") == "[batch echo]"
	})
	if out := s.read("slurm-" + id + ".out"); out != "arg 1\narg 1\n" {
		s.Errorf("the job printed %q", out)
	}
	s.get(controller+"job/"+id).want(200, "jobs.0.name=run", "jobs.0.exit_code.return_code.number=3", "jobs.0.tres_per_node=gres/gpu:1")
	s.get(controller+"jobs?account=biology").want(200, "jobs.*.name=[run]")
	s.get(controller+"jobs?job_id=999,"+id).want(200, "jobs.*.name=[run]")
	history := database + "jobs?start_time=1000000000&job_name=run&"
	s.get(history+"state=FAILED&end_time=4000000000&node=n[1-2]&account=biology&skip_steps=true").want(200, "jobs.*.steps=[[]]")
	s.get(history+"step="+id+".0").want(200, "jobs.0.steps.*.step.name=[echo]")
	for filter := range strings.FieldsSeq(`account=x cluster=x constraints=x groups=x partition=x qos=x reason=x state=TIMEOUT
		users=x users=4242 wckey=x node=x step=999 end_time=1000000001`) {
		s.get(history+filter).want(200, "jobs=[]")
	}
	s.send("POST", controller+"job/"+id, `{"name": "late"}`).fails(500, 2084)
	s.send("DELETE", controller+"job/"+id, "").want(200, "status.0.error.code=2021")
}

func testUpdate(s site) {
	job := controller + "job/" + s.submit("", `"array": "1-3", "begin_time": 4000000000, "comment": "old", "mail_type": ["TIME=90%"]`).want(200).at("job_id")
	s.send("POST", job, `{"hold": true, "comment": "", "time_limit": {"set": true, "number": 7}, "memory_per_node": 64, "tasks": 2}`).want(200)
	s.get(job).want(200, "jobs.0.hold=true", "jobs.0.comment=", "jobs.0.time_limit.number=7",
		"jobs.0.memory_per_node.number=64", "jobs.0.tasks.number=2", "jobs.0.mail_type=[TIME=90%]")
	s.send("POST", job+"_9", `{"name": "x"}`).fails(404, 2017)
	s.send("POST", job, `{"priority": {"infinite": true}}`).want(200)
	s.get(job+"_2").want(200, "jobs.0.hold=false", "jobs.0.array_task_id.number=2")
	s.send("POST", job, `{"partition": "none"}`).fails(500, 2000)
	s.send("POST", job, `{"script": "x"}`).fails(422, 9000)
	s.send("DELETE", job+"_2", "").want(200, "status=[]")
	s.get(job+"_1").want(200, "jobs.0.job_state=[PENDING]")
	s.send("DELETE", job+"?flags=VERBOSE", "").want(200, "status.0.error.code=0")
	s.get(job+"_1").want(200, "jobs.0.job_state=[CANCELLED]")
}

func testComponents(s site) {
	submit := func(later string) reply {
		return s.send("POST", controller+"job/submit", `{"script": "#!/bin/sh", "jobs": [
			{"name": "first", "account": "physics", "hold": true, "current_working_directory": "/tmp", "environment": ["A=1"]}, `+later+`]}`)
	}
	submit(`{"burst_buffer": "pool=a"}`).fails(422, 9000)
	submit(`{"array": "1-2"}`).fails(422, 9000)
	submit(`{"user_id": "nobody-else"}`).fails(500, 2010)
	id := submit(`{"name": "second", "account": "physics", "tasks": 2}`).want(200, "errors=[]").at("job_id")
	job := controller + "job/" + id
	s.get(job).want(200, "jobs.*.het_job_offset.number=[0 1]", "jobs.1.het_job_id.number="+id, "jobs.*.batch_flag=[true true]")
	s.send("POST", job+"+1", `{"comment": "one"}`).want(200)
	for _, path := range []string{job + "+1", job + "%2B1", controller + "jobs?job_id=" + id + "+1", controller + "jobs?job_id=" + id + "%2B1"} {
		s.get(path).want(200, "jobs.*.name=[second]", "jobs.0.comment=one", "jobs.0.current_working_directory=/tmp")
	}
	s.get(job+"+2").fails(404, 2017)
	s.send("DELETE", job+"+1", "").want(200, "status.0.error.code=2108")
	s.send("DELETE", job, "").want(200, "status=[]")
	s.get(database+"job/"+id).want(200, "jobs.*.het.job_offset.number=[0 1]", "jobs.1.het.job_id="+id)
	s.get(database+"jobs?step="+id+"+1").want(200, "jobs.*.name=[second]", "jobs.0.state.current=[CANCELLED]")
}

func testSignal(s site) {
	job := controller + "job/" + s.submit("srun sh -c 'echo ready; exec sleep 100' 2>/dev/null\n"+
		"trap 'echo caught' USR1; echo alone; sleep 100 & wait; wait", `"standard_output": "signal.out", "time_limit": 5`).want(200).at("job_id")
	printed := func(word string) { s.await(word, func() bool { return strings.Contains(s.read("signal.out"), word) }) }
	printed("ready")
	s.send("POST", job, `{"tasks": 2}`).fails(500, 2073)
	s.send("DELETE", job+".0", "").want(200, "status=[]")
	printed("alone")
	s.send("DELETE", job+".9", "").want(200, "status.0.error.code=2017")
	s.send("DELETE", job+"?signal=SIGUSR1&flags=BATCH_JOB", "").want(200, "status=[]")
	printed("caught")
	s.send("DELETE", job, "").want(200, "status=[]")
	s.await("the cancellation", func() bool { return s.get(job).at("jobs.0.job_state") == "[CANCELLED]" })
}

func testRecords(s site) {
	for path, want := range map[string]string{
		controller + "ping":                                "pings.*.pinged=[UP]",
		controller + "diag/":                               "statistics.parts_packed=1",
		controller + "licenses":                            "licenses.*.Total=[2]",
		controller + "shares/?accounts=physics&users=x":    "shares.shares.*.name=[physics]",
		controller + "node/n1/?flags=ALL":                  "nodes.*.gres=[gpu:a100:2]",
		controller + "partition/main":                      "partitions.*.cpus.total=[8]",
		controller + "reservation/later":                   "reservations.*.accounts=[physics]",
		database + "ping":                                  "pings.*.responding=[true]",
		database + "accounts":                              "accounts.*.name=[biology physics root]",
		database + "account/physics?with_assocs":           "accounts.0.associations.0.account=physics",
		database + "account/tree":                          "accounts=[]", // a keyword of sacctmgr
		database + "associations?user=ann&account=biology": "associations.*.user=[ann]",
		database + "user/ann":                              "users.*.name=[ann]",
		database + "qos/normal":                            "qos.*.name=[normal]",
		database + "clusters":                              "clusters.*.nodes=[n1]",
		database + "tres":                                  "TRES.0.type=cpu",
		"/openapi/v3":                                      "tags.*.name=[slurm slurmdb]",
	} {
		s.get(path).want(200, want)
	}
	for _, r := range accountingRoutes() {
		for _, p := range r.parameters {
			if strings.HasSuffix(r.path, "/") && p.name != "user" && p.kind.schema["type"] == "array" {
				s.get(r.path+"?"+p.name+"=x").want(200, r.key+"=[]")
			}
		}
	}
}

func testErrors(s site) {
	s.in(40).get(controller + "ping").want(404)
	s.in(41).get(database + "ping").want(404)
	s.get("/slurm/" + anyVersion + "x/ping").want(404)
	s.send("DELETE", controller+"ping", "").want(405)
	s.get(controller+"job/999").fails(404, 2017)
	s.get(controller+"job/x").fails(422, 9000)
	s.get(controller+"jobs?colour=red").fails(422, 9000)
	s.get(controller+"partition/x").fails(422, 9000)
	s.get(controller+"node/x").want(200, "errors.0.description=Failure to query node x")
	s.get(database+"job/999").want(200, "jobs=[]", "errors=[]")
	s.get(database+"jobs?state=x").fails(422, 9000)
	s.send("DELETE", controller+"job/999", "").want(200, "status.0.error.code=2017")
	s.send("DELETE", controller+"job/999", `{"signal": "USR1"}`).fails(422, 9000)
	s.send("POST", controller+"job/999", `{"name": "x"}`).fails(404, 2017)
	s.send("POST", controller+"job/submit", "").want(415)
	s.send("POST", controller+"job/submit", "{").fails(400, 9001)
	s.send("POST", controller+"job/submit", `{"job": {"script": "x"}}`).fails(500, 2063)
	s.send("POST", controller+"job/submit", `{"job": {"script": "x", "current_working_directory": "/"}}`).fails(500, 2127)
	s.submit(strings.Repeat("x", maxTestBody), `"name": "x"`).want(413)
	s.submit("", `"partition": "x"`).fails(500, 2000)
	s.submit("", `"account": "x"`).fails(500, 2045)
	s.submit("", `"dependency": "afterok:999"`).fails(500, 2038)
}

func testPrivacy(s site) {
	id := s.submit("", `"hold": true`).want(200).at("job_id")
	other := s.withToken("username=no-such-account")
	if !strings.Contains(s.get(controller+"jobs").at("jobs.*.job_id"), id) { // which the cache now has
		s.Errorf("the owner does not see job %s", id)
	}
	other.get(controller+"jobs/state").want(200, "jobs=[]")
	other.get(controller+"jobs").want(200, "jobs=[]", "meta.client.user=no-such-account")
	other.get(database+"jobs").want(200, "jobs=[]")
	other.get(database+"job/"+id).want(200, "jobs=[]")
	other.get(database+"users").want(200, "users.*.name=[no-such-account]")
	other.get(controller+"job/"+id).fails(404, 2017)
	other.submit("", `"hold": true`).fails(500, 2010)
	other.send("DELETE", controller+"job/"+id, "")
	other.send("POST", controller+"job/"+id, `{"hold": false}`)
	s.get(controller+"job/"+id).want(200, "jobs.0.job_state=[PENDING]", "jobs.0.hold=true")
}

func testToken(s site) {
	for args, want := range map[string]int{"": 1800, "LifeSpan=600": 600, "lifespan=infinite": 365 * 86400} {
		encoded, err := base64.RawURLEncoding.DecodeString(strings.Split(s.withToken(strings.Fields(args)...).token, ".")[1])
		var claims struct{ Exp, Iat int }
		if s.check(cmp.Or(err, json.Unmarshal(encoded, &claims))); claims.Exp-claims.Iat != want {
			s.Errorf("%q gave %s, want a lifespan of %d", args, encoded, want)
		}
	}
	for arg := range strings.FieldsSeq("lifespan=0 lifespan=-1 lifespan=1h username= other") {
		if out, err := s.command("scontrol", "token", arg).CombinedOutput(); err == nil || !bytes.Contains(out, []byte("invalid")) {
			s.Errorf("%s gave %s, %v", arg, out, err)
		}
	}
}

func TestAuthenticationErrors(t *testing.T) {
	for kind, want := range map[core.Kind]int{core.Denied: 401, core.Exhausted: 429, core.Unavailable: 502, core.Internal: 502} {
		handler := Handler(func(*http.Request) (*client.Client, client.Identity, error) {
			return nil, client.Identity{}, core.Errorf(kind, "the reason")
		})
		for _, path := range []string{versioned(controller, 42) + "jobs", "/openapi/v3", "/slurm/other"} {
			w := httptest.NewRecorder()
			if handler.ServeHTTP(w, httptest.NewRequest("GET", path, nil)); w.Code != want || !strings.Contains(w.Body.String(), "the reason") {
				t.Errorf("%v on %s: %d %s, want %d", kind, path, w.Code, w.Body, want)
			}
		}
	}
}
