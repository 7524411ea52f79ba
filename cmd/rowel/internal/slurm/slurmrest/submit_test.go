package slurmrest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

var (
	testTime = time.Unix(1_800_000_000, 0).UTC()
	ann      = client.Identity{User: "ann", UID: 1000, GID: 100}
)

func submissionOf(fields string) (*core.Submission, error) {
	body, err := parseBody([]byte(`{"job": {"script": "#!/bin/sh", "environment": ["A="], "current_working_directory": "/w", ` + fields + "}}"))
	if err != nil {
		return nil, err
	}
	jobs, err := (&call{caller: ann, now: testTime}).submissions(body)
	if err != nil {
		return nil, err
	}
	return &jobs[0], nil
}

// equivalents pairs fields with the options of sbatch that give the same job.
var equivalents = [][2]string{
	{`"name": "x", "account": "", "burst_buffer": null, "time_limit": {"set": false, "number": 9}`, "-J x"},
	{`"time_limit": {"set": true, "infinite": false, "number": 90}, "time_minimum": "30"`, "-t 1:30:00 --time-min=30"},
	{`"time_limit": {"set": false, "infinite": true}, "user_id": 1000, "environment": ["A"]`, "-t UNLIMITED"},
	{`"memory_per_node": "4G", "environment": {"A": ""}`, "--mem=4096"},
	{`"memory_per_cpu": {"number": 512}, "minimum_cpus": 7, "cpus_per_task": 2`, "--mem-per-cpu=512 -n4 -c2"},
	{`"minimum_nodes": 2, "maximum_nodes": 4, "tasks": 8`, "-N2-4 -n8"},
	{`"nodes": 2, "required_nodes": ["n[1,3]"], "excluded_nodes": "a,b"`, "-N2 -w n[1,3] -x a,b"},
	{`"nodes": [2, 4]`, "-N2-4"},
	{`"tres_per_job": "gres/gpu:a100=2", "cpus_per_tres": "gres/gpu:3", "memory_per_tres": "gres:gpu:9"`, "-G a100:2 --cpus-per-gpu=3 --mem-per-gpu=9"},
	{`"tres_per_node": "gres/gpu:2,gres/nic"`, "--gres=gpu:2,nic"},
	{`"tres_per_task": "cpu=2,gres/gpu=1", "tasks": 2`, "--tres-per-task=cpu=2,gres/gpu=1 -n2"},
	{`"begin_time": 1900000000, "deadline": 0`, "-b 2030-03-17T17:46:40Z"},
	{`"mail_type": ["INVALID_DEPENDENCY", "TIME=100%", "TIME=90%"]`, "--mail-type=INVALID_DEPEND,TIME_LIMIT,TIME_LIMIT_90"},
	{`"kill_warning_signal": "USR1", "kill_warning_delay": 30, "kill_warning_flags": ["BATCH_JOB"]`, "--signal=B:USR1@30"},
	{`"required_switches": 1, "wait_for_switch": 120`, "--switches=1@2"},
	{`"priority": 0, "requeue": false, "kill_on_node_fail": false, "contiguous": false`, "-H --no-requeue -k"},
	{`"shared": ["none"], "open_mode": "append", "flags": ["SPREAD_JOB"], "array": "1-3%2"`, "--exclusive --open-mode=append --spread-job -a 1-3%2"},
}

func TestFieldsGiveTheSameJobAsOptions(t *testing.T) {
	for _, pair := range equivalents {
		r := batch.New(testTime)
		settings, err := batch.Directives([]byte("#SBATCH " + pair[1]))
		if err = cmp.Or(err, r.Apply(settings)); err != nil {
			t.Fatal(err)
		}
		want, _, err := r.Submission(core.Payload{Script: []byte("#!/bin/sh")}, "sbatch",
			batch.Submitter{User: "ann", UID: 1000, GID: 100, Directory: "/w", Environment: []string{"A="}})
		if err != nil {
			t.Fatal(err)
		}
		slurmcli.SetDefaultOutput(&want.Spec)
		got, err := submissionOf(pair[0])
		if err != nil || !reflect.DeepEqual(got.Spec, want.Spec) || !reflect.DeepEqual(got.Payload, want.Payload) {
			t.Errorf("%s: %v\n got %+v\nwant %+v", pair[0], err, got, want)
		}
	}
}

func TestRefusalsNameTheField(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nodes")
	if err := os.WriteFile(file, []byte("n1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, fields := range []string{
		`"burst_buffer": "x"`, `"tasks": -1`, `"tasks": 0`, `"tasks": {"infinite": true}`, `"time_limit": {"set": true}`,
		`"time_limit": {"minutes": 1}`, `"name": []`, `"hold": 2`, `"flags": ["TEST_NOW_ONLY"]`, `"tres_per_job": "cpu=1"`,
		`"user_id": 0`, `"group_id": 0`, `"clusters": "other"`, `"kill_warning_delay": 1`, `"current_working_directory": "w"`,
		`"memory_per_cpu": 1, "memory_per_node": 1`, `"minimum_cpus": 2, "tasks": 1`, `"script": "date"`,
		`"required_nodes": "` + file + `"`, `"excluded_nodes": ["` + file + `"]`,
	} {
		if _, err := submissionOf(fields); err == nil || !strings.Contains(err.Error(), strings.Split(fields, `"`)[1]) {
			t.Errorf("%s: %v", fields, err)
		}
	}
}

func FuzzJobFields(f *testing.F) {
	for _, pair := range equivalents {
		f.Add(pair[0])
	}
	for _, field := range submitFields(42) { // these reach every option that the table names
		names, _ := member(field.kind.schema, "items.enum").([]string)
		for _, value := range append(names, "0", "1", "gres/gpu:1") {
			f.Add(fmt.Sprintf("%q: %q", field.name, value))
		}
	}
	f.Fuzz(func(t *testing.T, fields string) {
		if job, err := submissionOf(fields); err == nil {
			if s := job.Spec; s.Validate() != nil || s.User != ann.User || s.UID != ann.UID || s.GID != ann.GID || !filepath.IsAbs(s.WorkDir) {
				t.Errorf("accepted %+v", s)
			}
		}
	})
}

func FuzzQuery(f *testing.F) {
	f.Add("start_time=now-1day&end_time=1900000000&node=n[1-3]&step=7_1.0&skip_steps")
	f.Add("signal=USR1&flags=verbose&flags=HURRY")
	f.Fuzz(func(t *testing.T, raw string) {
		q, err := parseQuery(raw, append(historyParameters(), cancelParameters()...))
		if err != nil {
			return
		}
		if s, err := historySelection(q, testTime); err == nil && (q.text("node") != "") != (len(s.Filter.Nodes) > 0) || q.number("signal") > 64 {
			t.Errorf("%v gave %+v", q, s)
		}
	})
}

func TestMembersThatSlurmDoesNotKnowOnlyCauseAWarning(t *testing.T) {
	body, err := parseBody([]byte(`{"extra": 1, "job": {"script": "#!/bin/sh", "environment": ["A="], "current_working_directory": "/w",
		"name": "x", "get_user_environment": 1}}`))
	if err != nil {
		t.Fatal(err)
	}
	c := &call{caller: ann, now: testTime}
	jobs, err := c.submissions(body)
	want := []string{"ignored unknown fields: get_user_environment", "ignored unknown fields: extra"}
	if err != nil || jobs[0].Spec.Name != "x" || !reflect.DeepEqual(c.warnings, want) {
		t.Errorf("got the warnings %q, and %v", c.warnings, err)
	}
	if _, err := submissionOf(`"burst_buffer": "pool=a"`); err == nil {
		t.Error("a member of Slurm's that Rowel lacks is accepted")
	}
}
