package plugin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
)

func TestPublishedValuesAreBounded(t *testing.T) {
	var running []abi.NodeJob
	for id := range uint64(abi.MaxTotalValues + 1) {
		running = append(running, abi.NodeJob{ID: id})
	}
	for want, fill := range map[string]func(*abi.CheckValues){
		"invalid value name":   func(v *abi.CheckValues) { v.SetJob(1, "a b", 1) },
		"not in facts.running": func(v *abi.CheckValues) { v.SetJob(1<<40, "a", 1) },
		"for one node or job": func(v *abi.CheckValues) {
			for i := range abi.MaxValues + 1 {
				v.SetNode(fmt.Sprint(i), 1)
			}
		},
		"too many values: 2049": func(v *abi.CheckValues) {
			for _, job := range running {
				v.SetJob(job.ID, "a", 1)
			}
		},
	} {
		var values abi.CheckValues
		fill(&values)
		if _, err := takeValues(&values, running); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestGateAnswerNamesItsOwnJobsWithReasons(t *testing.T) {
	request := &abi.GateRequest{Jobs: []abi.GateJob{{ID: 1}}}
	for want, answer := range map[string]abi.GateAnswer{
		"job 2 is deferred": {Deferred: []abi.Deferral{{Jobs: []uint64{2}, Reason: "r"}}},
		"requires a reason": {Excluded: []abi.Exclusion{{Jobs: []uint64{1}}}},
	} {
		if err := checkGateAnswer(request, &answer); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAnotherPluginsStateRequiresAGrant(t *testing.T) {
	manifest := func(rest string) (abi.Manifest, error) {
		return parseManifest([]byte(`{"abi":1,"kind":"automation","name":"own","version":"1.0.0",` + rest + `}`))
	}
	if m, err := manifest(`"inputs":["state:budget"]`); err != nil || !slices.Equal(m.Grants, []string{"state:budget"}) {
		t.Errorf("grants %q, %v", m.Grants, err)
	}
	for rest, want := range map[string]string{
		`"inputs":["state:own"]`: "itself", `"inputs":["state:*"]`: "no valid plugin", `"grants":["state:budget"]`: "requires the input",
	} {
		if _, err := manifest(rest); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", rest, err, want)
		}
	}
}
