package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestSimulationReclaimsQuotasAndWaitsForSwitches(t *testing.T) {
	testenv.Slow(t)
	policy := loadPolicy(t, testguest.Module(t, "plugins/policy/fair"), `{"accounts": {"b": {"quota": {"cpus": 1}}}, "topology": {}}`)
	// The first job waits 5 minutes for one switch, is preempted after 10, and starts again after 11.
	trace := &Trace{Jobs: []Job{
		{Run: time.Hour, Tasks: 2, CPUsPerTask: 1, User: "ada", Terms: &core.Terms{Hints: core.Hints{"switches=1"}}},
		{Submit: 10 * time.Minute, Run: time.Minute, Tasks: 1, CPUsPerTask: 1, User: "bob", Account: "b"},
	}}
	got, err := Run(t.Context(), trace, Config{
		Nodes: []Nodes{{2, core.Resources{CPUs: 1, MemoryMiB: 1}}}, Policy: policy, Fallback: policy,
		Identities: []Identity{{Labels: map[string]string{"rack": "1"}}, {Labels: map[string]string{"rack": "2"}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if got.Jobs != 2 || got.Preemptions != 1 || got.Wait.Most != 11*time.Minute || got.Curve.Busy[0] != 0 {
		t.Errorf("%d jobs, %d preemptions, waits %+v, %v CPUs busy at first", got.Jobs, got.Preemptions, got.Wait, got.Curve.Busy[0])
	}
}
