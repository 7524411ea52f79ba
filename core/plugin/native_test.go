package plugin

import (
	"errors"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func loadNative(t *testing.T) *Plugin {
	t.Helper()
	host, err := Open(t.Context(), Config{})
	must(t, err)
	p, err := host.LoadNative(Limits{})
	must(t, err)
	return p
}

func TestNativePolicyEqualsItsModule(t *testing.T) {
	native, guest := loadNative(t), load(t, Embedded(), Limits{})
	if diff := cmp.Diff(guest.Manifest(), native.Manifest()); diff != "" {
		t.Errorf("manifest (-module +native):\n%s", diff)
	}
	if native.Configure(t.Context(), Settings{Config: []byte(`{"backfill":"never"}`)}) == nil {
		t.Error("an invalid configuration is accepted")
	}
	for _, config := range []string{
		"", `{"backfill":"none","placement":"worst-fit"}`, `{"backfill":"conservative","reservations":5,"placement":"least-waste"}`,
	} {
		must(t, native.Configure(t.Context(), Settings{Config: []byte(config)}))
		must(t, guest.Configure(t.Context(), Settings{Config: []byte(config)}))
		for seed := range 10 {
			input := sdktest.Synthetic(uint64(seed), 4*seed, 20*seed, float64(seed%5)/4).Complete()
			input.Jobs.Split = make([]uint32, input.Jobs.Len())
			for job, nodes := range input.Jobs.Nodes {
				if tasks := nodes * input.Jobs.CPUs[job]; tasks > nodes && job%2 == 0 {
					cost := abi.ShareCost{MinCPUs: 1, TaskCPUs: 1, Memory: input.Jobs.Memory[job], Demand: input.Jobs.Demand[job]}
					input.Jobs.Split[job] = input.Splits.Add(
						abi.Split{MinNodes: nodes, MaxNodes: tasks, Tasks: tasks, MaxTasks: tasks, Cost: cost})
				}
			}
			want, err := guest.Cycle(t.Context(), input)
			must(t, err)
			got, err := native.Cycle(t.Context(), input)
			must(t, err)
			if !reflect.DeepEqual(want, got) {
				t.Fatalf("configuration %q, seed %d (-module +native):\n%s", config, seed, cmp.Diff(want, got))
			}
		}
	}
}

func TestNativePanicAndHangAreFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, resume := loadNative(t), make(chan struct{})
		var calls atomic.Int32
		p.native.schedule = func(c *sdk.Cycle, options backfill.Options) {
			switch calls.Add(1) {
			case 1:
				panic("a bug")
			case 2:
				<-resume
			}
			backfill.Schedule(c, options)
		}
		for _, want := range []FaultKind{FaultTrap, FaultDeadline, FaultDeadline} {
			_, err := p.Cycle(t.Context(), picture(0))
			if fault, ok := errors.AsType[*Fault](err); !ok || fault.Kind != want {
				t.Errorf("got %v, want a fault of kind %s", err, want)
			}
		}
		if calls.Load() != 2 || !p.Open() {
			t.Errorf("%d calls, circuit open: %v; want no call beside the hanging one, and an open circuit", calls.Load(), p.Open())
		}
		close(resume)
		if plan, err := p.Cycle(t.Context(), picture(0)); err != nil || len(plan.Proposals) != 3 {
			t.Errorf("after the faults: %v, %v", plan, err)
		}
		must(t, p.Close(t.Context()))
		if _, err := p.Cycle(t.Context(), picture(0)); !errors.Is(err, ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}
