package slurmrest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

const (
	newest   = "/slurm/v0.0.45/"
	newestDB = "/slurmdb/v0.0.45/"

	// awkward must stay text in a comment, reason or description.
	awkward = `-A, "b" x+=1 State=RESUME (null)`
)

// TestChanges has its own cluster, because it drains the node and adds users.
func TestChanges(t *testing.T) {
	s := newSite(t)
	s.write("cluster.hcl", specification)
	s.run("apply", "--yes", "cluster.hcl")
	for _, test := range []func(site){
		changeNodes, changeJobs, changeReservations, changePartitions, changeAccounts, changeQOS, changeConfig, changeByRole,
		postUnchanged, readSettings,
	} {
		test(s)
	}
	s.send("DELETE", newest+"node/n1", "").want(200)
	s.get(newest+"nodes").want(200, "nodes=[]")
}

func (s site) post(path, format string, args ...any) reply {
	return s.send("POST", path, fmt.Sprintf(format, args...))
}

// edited returns the JSON of a member of a reply, after replacing some of its own members, given as PATH=JSON.
func (r reply) edited(path string, changes ...string) string {
	r.Helper()
	copied, _ := json.Marshal(member(r.body, path))
	record, err := parseBody(copied)
	if err != nil {
		r.Fatalf("%s: %s is %s", r.request, path, copied)
	}
	delete(record, "http")
	for _, change := range changes {
		path, value, _ := strings.Cut(change, "=")
		last := strings.LastIndex(path, ".")
		member(record, path[:max(last, 0)]).(object)[path[last+1:]] = json.RawMessage(value)
	}
	encoded, err := json.Marshal(record)
	if err != nil {
		r.Fatal(err)
	}
	return string(encoded)
}

func changeNodes(s site) {
	const node = newest + "node/n1"
	s.post(node, `{"state": ["DRAIN"], "reason": %q, "features": [], "weight": {"set": false}, "comment": ""}`, awkward).want(200, "errors=[]")
	drained := s.get(node).want(200, "nodes.0.state=[IDLE DRAIN]", "nodes.0.reason="+awkward)
	s.post(node, "%s", drained.edited("nodes.0", "weight=7", `features=["ib"]`, "cpu_load=9999")).want(200)
	drained = s.get(node).want(200, "nodes.0.state=[IDLE DRAIN]", "nodes.0.weight=7", "nodes.0.features=[ib]")
	s.post(node, `{"reason": "fan", "features": []}`).want(200)
	s.get(node).want(200, "nodes.0.reason=fan", "nodes.0.features=[ib]")
	s.post(node, "%s", drained.edited("nodes.0", `state=["IDLE"]`, "features=[]")).want(200)
	s.get(node).want(200, "nodes.0.state=[IDLE]", "nodes.0.features=[]")
	s.post(newest+"nodes", `{"name": ["n[1]"], "state": ["DOWN"], "reason": "off"}`).want(200)
	s.get(node).want(200, "nodes.0.state=[DOWN]")
	s.post(node, `{"state": "undrain"}`).want(200)
	s.get(node).want(200, "nodes.0.state=[IDLE]")
	s.post(node, "%s", drained.edited("nodes.0", `state=["DOWN", "NOT_RESPONDING"]`)).want(200) // an outdated record
	s.get(node).want(200, "nodes.0.state=[IDLE]")
	s.post(node, `{"state": ["DRAIN"]}`).fails(422, 9000)
	s.post(node, `{"weight": 1, "gres": "gpu:9"}`).fails(422, 9000)
	s.post(node, `{"wieght": 0}`).want(200, "warnings.0.description=ignored unknown fields: wieght")
	s.post(node, `{"state": ["PLANNED"]}`).fails(500, 2028)
	s.post(node, `{"state": ["FUTURE"]}`).want(200)
	s.post(node, `{"state": ["RESUME"]}`).want(200)
	s.get(node).want(200, "nodes.0.state=[IDLE]")
	s.post(newest+"node/x", `{"state": ["RESUME"]}`).fails(500, 2018)
	s.send("DELETE", newest+"node/x", "").fails(500, 2018)
	s.post(newest+"new/node", `{"node_conf": "NodeName=x"}`).fails(500, 2028)
	s.post(newest+"new/node", `{"node_conf": "NodeName=x CPUs=3 Feature=\"a,b\" State=CLOUD"}`).want(200)
	s.get(newest+"node/x").want(200, "nodes.0.cpus=3")
	s.send("DELETE", newest+"node/x", "").want(200)
	s.send("DELETE", newest+"node/x", "").fails(500, 2018)
	s.get(newest+"reconfigure").want(200, "errors=[]")
}

func changeJobs(s site) {
	var jobs []string
	for _, fields := range []string{`"name": "a,b"`, `"name": "a", "wckey": "k"`, `"name": "b", "array": "1-2"`} {
		jobs = append(jobs, s.submit("", `"hold": true, "time_limit": 5, `+fields).want(200).at("job_id"))
	}
	first := newest + "job/" + jobs[0]
	s.post(first, `{"comment": %q, "maximum_nodes": 2, "requeue": true, "environment": [], "nice": {"set": false}}`, awkward).want(200)
	record := s.get(first).want(200, "jobs.0.comment="+awkward, "jobs.0.max_nodes.number=2", "jobs.0.requeue=true")
	s.post(first, "%s", record.edited("jobs.0", `time_limit={"set": true, "number": 3}`)).want(200, "warnings=[]")
	s.post(first, "%s", record.edited("jobs.0", "priority=7", `time_limit=3`, "nice=1")).want(200, "warnings.*.source=[slurm_v0045_post_job]")
	s.post(first, "%s", record.edited("jobs.0", `wckey="other"`)).fails(422, 9000)
	s.post(newestDB+"job/"+jobs[0], `{"comment": {"administrator": %q}}`, awkward).want(200, "results=["+jobs[0]+"]")
	s.post(newestDB+"jobs", `{"job_id_list": [%q], "job_rec": {"wckey": "x"}}`, jobs[0]).fails(422, 9000)
	s.get(first).want(200, "jobs.0.time_limit.number=3", "jobs.0.hold=true", "jobs.0.admin_comment="+awkward)

	cancel := func(body string) reply { return s.send("DELETE", newest+"jobs", body) }
	cancel(`{"jobs": [], "job_state": []}`).fails(422, 9000)
	cancel(`{"account": "physics", "job_name": ""}`).fails(422, 9000)
	cancel(`{"account": "physics", "job_state": ["RUNNING"]}`).want(200, "status=[]")
	cancel(`{"job_name": "a,b", "flags": ["VERBOSE"]}`).want(200, "status.*.step_id=["+jobs[0]+"]")
	cancel(`{"wckey": "k"}`).want(200, "status=[]")
	s.get(newest+"jobs").want(200, "jobs.*.job_state=[[CANCELLED] [CANCELLED] [PENDING]]")
	cancel(`{"jobs": ["`+jobs[2]+`", "999"]}`).want(200, "status.*.error.code=[2017]")

	id := s.submit("", `"requeue": true, "time_limit": 1`).want(200).at("job_id")
	s.await("the job's end", func() bool { return s.get(newest+"job/"+id).at("jobs.0.job_state") == "[COMPLETED]" })
	s.get(newest+"job/"+id+"/requeue?SpecialExit").fails(400, 9001)
	s.get(newest + "job/" + id + "/requeue?Incomplete")
	s.get(newest+"job/"+id).want(200, "jobs.0.restart_cnt=0")
	s.post(newest+"jobs/requeue", `{"jobs": [%q, "999"], "flags": ["Hold"]}`, id).want(200, "status.*.0.error_code=[0 2017]")
	s.get(newest+"job/"+id).want(200, "jobs.0.job_state=[PENDING]", "jobs.0.hold=true")
	s.get("/slurm/v0.0.44/job/" + id + "/requeue").want(404)
	cancel(`{"account": "physics"}`).want(200)
}

func changeReservations(s site) {
	const one, path = newest + "reservation", newest + "reservation/r"
	start := time.Now().Unix() + 86400
	s.post(one, `{"name": "r", "duration": {"set": true, "number": 15}, "node_list": ["n1"], "start_time": {"set": true, "number": %d},
		"accounts": ["physics"], "users": [], "flags": ["IGNORE_JOBS", "MAGNETIC", "DAILY"]}`, start).want(200, "reservations.0.node_list=[n1]")
	s.post(one, `{"name": "r", "duration": 20, "flags": ["NO_DAILY"], "accounts": []}`).want(200)
	record := s.get(path).want(200, fmt.Sprint("reservations.0.end_time.number=", start+1200), "reservations.0.accounts=physics",
		"reservations.0.flags=[IGNORE_JOBS MAGNETIC SPEC_NODES]")
	s.post(one, "%s", record.edited("reservations.0", fmt.Sprint("start_time=", start+60), `flags=["MAGNETIC"]`)).want(200)
	s.get(path).want(200, fmt.Sprint("reservations.0.end_time.number=", start+1200), "reservations.0.flags=[MAGNETIC SPEC_NODES]")
	later := record.edited("reservations.0", `name="s"`, fmt.Sprint("start_time=", start+7200), fmt.Sprint("end_time=", start+9000))
	s.post(newest+"reservations", `{"reservations": [%s, %s]}`, later, record.edited("reservations.0", `name="t"`)).fails(500, 2058)
	s.get(newest+"reservations").want(200, "reservations.*.name=[r]")
	s.post(newest+"reservations", `{"reservations": [%s]}`, later).want(200, "reservations.*.name=[s]")
	s.post(one, `{"duration": 5}`).fails(500, 2053)
	s.post(one, `{"name": "r", "comment": "x"}`).fails(422, 9000)
	s.send("DELETE", path, "").want(200)
	s.send("DELETE", path, "").fails(500, 2053)
	s.get(path).want(200, "reservations=[]")
	s.send("DELETE", newest+"reservation/s", "").want(200)
}

func changePartitions(s site) {
	post := func(records ...string) reply {
		return s.post(newest+"partitions", `{"partitions": [%s]}`, strings.Join(records, ","))
	}
	const path = newest + "partition/p"
	post(`{"name": "p", "nodes": {"configured": "n1"}, "maximums": {"time": 60, "oversubscribe": {"jobs": 2, "flags": ["force"]}},
		"defaults": {"partition_memory_per_node": 100}, "flags": ["HIDDEN"], "accounts": {"allowed": "physics"}}`).want(200)
	record := s.get(path).want(200, "partitions.0.maximums.time.number=60", "partitions.0.nodes.total=1")
	post(record.edited("partitions.0", `partition.state=["DRAIN"]`, "defaults.partition_memory_per_node=0",
		"defaults.partition_memory_per_cpu=50", `maximums.time={"infinite": true}`)).want(200, "warnings=[]")
	for _, want := range strings.Fields("State=DRAIN DefMemPerCPU=50 MaxTime=UNLIMITED Hidden=YES OverSubscribe=FORCE:2 AllowAccounts=physics") {
		if shown := s.run("scontrol", "show", "partition", "p"); !strings.Contains(shown, want) {
			s.Errorf("no %s in %s", want, shown)
		}
	}
	post(s.get(newest+"partition/main").edited("partitions.0", `name="copy"`, "flags=[]"), `{"name": "p", "nodes": {"allowed_allocation": "n1"}}`).fails(422, 9000)
	post(`{"name": "p", "timeouts": {"resume": 5}}`).fails(422, 9000)
	s.get(newest+"partitions").want(200, "partitions.*.name=[main p]")
	s.send("DELETE", path, "").want(200)
	s.send("DELETE", path, "").fails(500, 2000)
}

func FuzzForms(f *testing.F) {
	f.Add(`{"state": ["DRAIN"], "cpus": 1, "flags": ["NO_DAILY", "ADD"], "duration": 5, "maximum_nodes": 2}`, `{"state": ["IDLE"]}`)
	f.Add(`{"id": 0, "limits": {"max": {"tres": {"total": [{"type": "cpu", "count": 1}]}}}}`, `{"limits": {"factor": 1}}`)
	f.Add(`{"maximums": {"shares": 32770, "memory_per_cpu": -5}, "coordinators": [{"name": "a"}]}`, "{}")
	f.Fuzz(func(t *testing.T, posted, stored string) {
		body, _ := parseBody([]byte(posted))
		current, _ := parseBody([]byte(stored))
		for _, f := range []form{
			jobForm(), nodeForm(), reservationForm(), partitionForm(), accountForm(), userForm(), associationForm(), qosForm(), userAddition(),
		} {
			if p, _ := f.parse(body, body); len(p.changed) > 0 {
				t.Errorf("a record differs from itself: %v", p.changed)
			}
			if p, err := f.parse(body, current); err == nil {
				_, _ = p.jobUpdate(testTime)
				_, _ = p.nodeState()
				_, _ = p.reservation()
				_, _ = p.partition()
				p.qosSettings()
			}
		}
	})
}
