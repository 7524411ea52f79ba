package admission

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestRules(t *testing.T) {
	const moved = `"update":{"fields":["partition"],"old":{"partition":"long"}`
	for _, c := range []struct {
		rule                   sdk.Admission
		passes, triggers, want string // two requests, and part of the answer to the second
	}{
		{InteractiveTime, `"job":{"script":"#!"}`, `"job":{"time_seconds":20000}`, `"time_seconds":14400`},
		{RequireQOS, `"job":{"qos":"low","given":["qos"]}`, `"job":{"qos":"low"}`, "reject"},
		{WorkDirectory, `"job":{"chdir":"/work"}`, `"job":{"chdir":"/home"}`, `"accept","message":"compute nodes cannot read /home\n`},
		{BlockUsers, `"user":"ada"`, `"user":"eve"`, "reject"},
		{BlockUsers, `"groups":["staff"]`, `"groups":["staff","suspended"]`, "reject"},
		{RequireGPU, `"job":{"partition":"gpu","effective_gres":"gpu:a100:1"}`, `"job":{"partition":"gpu"}`, "reject"},
		{GPUType, `"job":{"effective_gres":"gpu:2","ntasks":16}`, `"job":{"effective_gres":"gpu:2","ntasks":17}`, "reject"},
		{GPUType, `"job":{"effective_gres":"gpu:a10:1"}`, `"job":{"effective_gres":"gpu:a100:1"}`, `"partition":"a100"`},
		{SharedNodes, ``, `"job":{"exclusive":true}`, "reject"},
		{SharedNodes, ``, `"job":{"nodelist":"n1"}`, "reject"},
		{Reservation, `"job":{"reservation":"r","qos":"reservation"}`, `"job":{"reservation":"r"}`, "reject"},
		{Reservation, `"job":{"licenses":"ansys:4,common:1"}`, `"job":{"licenses":"common:2"}`, "reject"},
		{RequirePartition, `"job":{"given":["partition"]}`, ``, "reject"},
		{DeferBegin, ``, `"now":5000,"utc_offset":3600,"job":{"partition":"lowcarbon"}`, `"begin":82800000`},
		{OnUpdate, moved + `,"operator":true}`, moved + `}`, "reject"},
	} {
		for fields, want := range map[string]string{c.passes: `{"verdict":"accept"}`, c.triggers: c.want} {
			request := abi.AdmissionRequest{
				Job:        abi.Submission{Partition: "main", Nodes: 1, Tasks: 1, CPUsPerTask: 1},
				Partitions: []abi.Partition{{Name: "main"}, {Name: "a100"}},
			}
			if err := json.Unmarshal([]byte("{"+fields+"}"), &request); err != nil {
				t.Fatal(err)
			}
			config := ""
			if c.rule.Configure != nil {
				config = `{"users":["eve"]}`
			}
			if got, _ := json.Marshal(sdktest.Admit(t, c.rule, config, request)); !strings.Contains(string(got), want) {
				t.Errorf("%s with {%s}: got %s, want %s", c.rule.Name, fields, got, want)
			}
		}
	}
}
