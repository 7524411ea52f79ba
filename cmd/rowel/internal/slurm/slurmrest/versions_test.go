package slurmrest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
	"github.com/rowelhq/rowel/core/api/client"
)

var testDescription = sync.OnceValue(func() object { return describe(routes()) })

func schemaNamed(name string) object {
	schema, _ := testDescription()["components"].(object)["schemas"].(object)[name].(object)
	return schema
}

// matchesDescription checks that /openapi/v3 has every member of a response, with its type.
func (r reply) matchesDescription(method, path string) {
	r.Helper()
	pattern, v := splitVersion(strings.TrimSuffix(path, "/"))
	if found, _ := findRoute(routes(), v, method, pattern); found.serve != nil {
		operation := testDescription()["paths"].(object)[versioned(found.path, v)].(object)[strings.ToLower(method)]
		for _, problem := range mismatches(member(operation, "responses.200.content.application/json.schema").(object), r.body, "") {
			r.Errorf("%s: %s", r.request, problem)
		}
	}
}

func mismatches(schema object, value any, path string) (problems []string) {
	if ref, ok := schema["$ref"].(string); ok {
		schema = schemaNamed(strings.TrimPrefix(ref, "#/components/schemas/"))
	}
	fits := value == nil && schema["nullable"] == true
	switch v := value.(type) {
	case string:
		fits = schema["type"] == "string"
	case bool:
		fits = schema["type"] == "boolean"
	case json.Number:
		fits = schema["type"] == "number" || schema["type"] == "integer" && !strings.ContainsAny(v.String(), ".e")
	case []any:
		items, _ := schema["items"].(object)
		for _, item := range v {
			problems = append(problems, mismatches(items, item, path+".*")...)
		}
		fits = items != nil
	case object:
		properties, _ := schema["properties"].(object)
		for name, item := range v {
			described, _ := properties[name].(object)
			problems = append(problems, mismatches(described, item, path+"."+name)...)
		}
		fits = properties != nil
	}
	if !fits {
		return []string{fmt.Sprintf("%s is %.80v, but is described as %.80v", path, value, schema["type"])}
	}
	return problems
}

func TestDescriptionHasSlurmsNames(t *testing.T) {
	for name, want := range map[string]string{
		"v0.0.43_job_submit_req":        "job.$ref=v0.0.43_job_desc_msg",
		"v0.0.43_job_desc_msg":          "time_limit.$ref=v0.0.43_uint32_no_val_struct",
		"v0.0.44_job_desc_msg":          "deadline.format=int64",
		"v0.0.45_job_desc_msg":          "cores_per_socket.format=int32",
		"v0.0.42_job_desc_msg":          "admin_comment.type=string", // of an update
		"v0.0.41_openapi_job_info_resp": "jobs.items.$ref=v0.0.41_job_info",
	} {
		path, value, _ := strings.Cut(want, "=")
		if got := fmt.Sprint(member(schemaNamed(name), "properties."+path)); !strings.HasSuffix(got, value) {
			t.Errorf("%s: %s is %s, want %s", name, path, got, value)
		}
	}
	paths := testDescription()["paths"].(object)
	if got := fmt.Sprint(member(paths["/slurmdb/v0.0.44/qos/{qos}"], "get.operationId"), member(paths["/slurm/v0.0.45/ping/"], "get.tags")); got != "slurmdb_v0044_get_single_qos[slurm]" {
		t.Errorf("operation ID and tags: %s", got)
	}
	if paths["/slurmdb/v0.0.41/ping/"] != nil {
		t.Error("v0.0.41 has no ping of the database")
	}
}

// testVersions reads every record in every version, which send compares with the description.
func testVersions(s site) {
	id := s.submit("", `"hold": true, "standard_output": "o-%j", "required_switches": 2, "shared": ["user"]`).want(200).at("job_id")
	job, output := controller+"job/"+id, s.dir+"/o-"
	for _, v := range slurmschema.Versions() {
		for _, r := range routes() {
			if r.method == http.MethodGet && r.isIn(v) && r.response != "" && !strings.Contains(r.path, "{") &&
				!strings.HasSuffix(r.path, "association/") {
				s.in(v).get(r.path).want(200, "meta.plugin.data_parser=data_parser/"+v.String())
			}
		}
	}
	s.in(41).get(job).want(200, "jobs.0.minimum_switches=2", "jobs.0.required_switches=<nil>", "jobs.0.exclusive=[user]")
	s.in(42).get(job).want(200, "jobs.0.required_switches=2", "jobs.0.standard_output="+output+id, "jobs.0.stdout_expanded=<nil>",
		"meta.slurm.release=24.11.0")
	s.in(43).get(job).want(200, "jobs.0.standard_output="+output+"%j", "jobs.0.stdout_expanded="+output+id, "jobs.0.step_id=<nil>")
	s.in(44).get(job).want(200, "jobs.0.step_id.job_id.number="+id, "jobs.0.power.flags=[]", "meta.slurm.version.minor=11")
	s.in(45).get(job).want(200, "jobs.0.power=<nil>", "meta.slurm.release=26.05.0")
	s.in(45).get(controller+"ping").want(200, "pings.0.status=No error", "pings.0.pinged=<nil>")
	s.in(45).get(controller+"partition/main").want(200, "partitions.0.flags=[DEFAULT]", "partitions.0.cpus.task_binding=[]")
	s.in(45).get(controller+"partition/x").want(200, "partitions=[]", "errors=[]")
	s.in(44).get(database+"associations?Filter+to+only+defaults=true").want(200, "errors=[]")
	s.in(44).get(controller+"jobs/state?job_id="+id).want(200, "jobs=[map[job_id:"+id+" state:[PENDING]]]")
	if out := s.run("squeue", "--json=v0.0.43", "-j", id); !strings.Contains(out, `"stdout_expanded": "`+output+id) {
		s.Errorf("squeue --json=v0.0.43 printed %s", out)
	}

	s.in(42).submit("", `"exclusive": ["true"]`).fails(422, 9000)
	old := s.in(41).submit("", `"hold": true, "exclusive": ["true"]`).want(200, "result.step_id=batch")
	s.get(controller+"job/"+old.at("result.job_id")).want(200, "jobs.0.shared=[none]")
	s.in(41).send("DELETE", job, "").want(200, "status=<nil>", "errors=[]")
	s.in(41).send("DELETE", job, "").want(200, "errors=[]")
	s.in(41).send("DELETE", controller+"job/999", "").fails(404, 2017)
}

func testChangesSince(s site) {
	job := controller + "job/" + s.submit("", `"hold": true, "name": "polled"`).want(200).at("job_id")
	cursor := "1"
	poll := func() reply {
		r := s.get(controller + "jobs?update_time=" + cursor).want(200)
		cursor = r.at("last_update.number")
		return r
	}
	for i := range 5 { // mostly within one second
		name := fmt.Sprint("polled-", i)
		s.send("POST", job, fmt.Sprintf(`{"name": %q}`, name)).want(200)
		for _, r := range []reply{poll(), s.get(controller + "jobs")} {
			if names := strings.Fields(strings.Trim(r.at("jobs.*.name"), "[]")); !slices.Contains(names, name) {
				s.Errorf("%s has %v, want %s", r.request, names, name)
			}
		}
	}
	s.get(controller+"jobs?update_time=4000000000").want(200, "jobs=[]")
	s.await("an empty answer", func() bool { return poll().at("jobs") == "[]" })
	from, err := client.New([]string{s.address})
	s.check(err)
	defer from.Close()
	before, err := from.Identity(s.Context())
	s.check(err)
	s.await("an entry that only checks the quorum", func() bool {
		id, _ := from.Identity(s.Context())
		return id.Index > before.Index
	})
	poll().want(200, "jobs=[]")
	s.send("DELETE", job, "").want(200)
	if poll().at("jobs") == "[]" {
		s.Error("the cancellation is hidden")
	}
}
