package trial

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func config(t testing.TB) Config {
	t.Helper()
	host, err := plugin.Open(t.Context(), plugin.Config{CacheDir: testguest.CodeCache(t)})
	if err != nil {
		t.Fatal(err)
	}
	return Config{Host: host, Nodes: 20, Jobs: 50}
}

func configWith(t testing.TB, text string) Config {
	t.Helper()
	c := config(t)
	c.Config = []byte(text)
	return c
}

func TestShippedPolicyBreaksNoRule(t *testing.T) {
	c := config(t)
	c.Config = []byte(`{"backfill":"conservative"}`)
	report, err := Check(t.Context(), "backfill.wasm", plugin.Embedded(), c)
	if err != nil || len(report.Problems) > 0 {
		t.Fatalf("%v, %+v", err, report)
	}
	if report.Manifest.Name != "backfill" || report.Bytes == 0 || report.Load == 0 || report.Start == 0 || report.MemoryBytes < 1<<20 {
		t.Errorf("the figures are %+v", report)
	}
	for i, want := range []string{"no nodes", "no jobs", "odd jobs", "heterogeneous jobs", "partition lists", "a full cluster", "a busy cluster", "an idle cluster"} {
		call := report.Calls[i]
		if call.Question != want || call.Rounds != rounds || call.Median == 0 || call.Slowest < call.Median || call.Fuel == 0 {
			t.Errorf("the call is %+v", call)
		}
		var starts, waiting int
		if _, err := fmt.Sscanf(call.Answer, "starts %d of %d", &starts, &waiting); err != nil || starts > waiting {
			t.Errorf("%s: %q", want, call.Answer)
		}
	}
}

func TestEachBrokenRuleIsTold(t *testing.T) {
	testenv.Slow(t)
	module := testguest.Module(t, "core/trial/testdata/wrong")
	for way, want := range map[string]string{
		"trap":     "wrong on purpose",
		"fill":     "the controller would reject its plan: job",
		"remember": "nondeterministic result for the same input in the same instance",
		"loop":     "guest fault deadline",
	} {
		t.Run(way, func(t *testing.T) {
			c := config(t)
			c.Config = []byte(`{"way":"` + way + `"}`)
			if way == "loop" {
				c.Limits.Deadline = 300 * time.Millisecond
			}
			report, err := Check(t.Context(), "wrong.wasm", module, c)
			if err != nil || len(report.Problems) == 0 {
				t.Fatalf("%v, %+v", err, report)
			}
			if !slices.ContainsFunc(report.Problems, func(p Problem) bool { return strings.Contains(p.Text, want) && p.Question != "" }) {
				t.Errorf("got %+v, want %q", report.Problems, want)
			}
			if len(report.Calls) != 6 {
				t.Errorf("it gave up after %d questions", len(report.Calls))
			}
		})
	}
	t.Run("bench", func(t *testing.T) {
		c := config(t)
		c.Config = []byte(`{"way":"fill"}`)
		if _, err := Bench(t.Context(), "wrong.wasm", module, c); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), "would reject the plan of wrong@0.0.1") {
			t.Errorf("got %v", err)
		}
	})
}

func TestModuleThatIsNoPluginIsRefused(t *testing.T) {
	if _, err := Check(t.Context(), "x.wasm", []byte("no"), config(t)); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), `load plugin "x.wasm"`) {
		t.Errorf("got %v", err)
	}
	c := config(t)
	c.Config = []byte(`{"backfill":"never"}`)
	if _, err := Check(t.Context(), "x.wasm", plugin.Embedded(), c); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), "/backfill") {
		t.Errorf("got %v", err)
	}
}

func TestCheckAndAdmissionRuleAreAskedToo(t *testing.T) {
	testenv.Slow(t)
	for guest, want := range map[string][3]string{
		"check/memory":     {"fit", "fit", "unfit: 0 MiB of memory are available, the minimum is 128"},
		"admission/limits": {"accepted", "amended: {", "refused: in partition default the job requests"},
	} {
		c := config(t)
		if guest == "admission/limits" {
			c.Config = []byte(`{"max":{"nodes":4},"default":{"time_seconds":60}}`)
		}
		report, err := Check(t.Context(), guest, testguest.Module(t, "plugins/"+guest), c)
		if err != nil || len(report.Problems) > 0 || len(report.Calls) != 3 {
			t.Fatalf("%s: %v, %+v", guest, err, report)
		}
		for i, call := range report.Calls {
			if !strings.HasPrefix(call.Answer, want[i]) {
				t.Errorf("%s about %s: %q, want %q", guest, call.Question, call.Answer, want[i])
			}
		}
	}
	if _, err := Bench(t.Context(), "memory", testguest.Module(t, "plugins/check/memory"), config(t)); err == nil || !strings.Contains(err.Error(), "of kind check") {
		t.Errorf("got %v", err)
	}
}

func TestBenchComparesWithTheEmbeddedPolicy(t *testing.T) {
	testenv.Slow(t)
	c := config(t)
	c.Config = []byte(`{"backfill":"none"}`)
	compared, err := Bench(t.Context(), "backfill.wasm", plugin.Embedded(), c)
	if err != nil || len(compared) != len(loads) {
		t.Fatalf("%v, %+v", err, compared)
	}
	idle := compared[2]
	if idle.Cluster != "an idle cluster" || idle.Mine.Policy.Name != "backfill" {
		t.Errorf("got %+v", idle)
	}
	for _, f := range []Figures{idle.Mine, idle.Embedded} {
		if f.Rounds < benchRounds || f.Median == 0 || f.Slowest < f.Median || f.Fuel == 0 || f.Starts == 0 || f.CPUs < uint64(f.Starts) {
			t.Errorf("the figures are %+v", f)
		}
	}
	if idle.Mine.Starts > idle.Embedded.Starts {
		t.Errorf("without backfill %d jobs start, with it %d", idle.Mine.Starts, idle.Embedded.Starts)
	}
}

func TestCheckSaysWhatAPolicyDoesNotDo(t *testing.T) {
	omissions := func(module []byte, c Config) string {
		report, err := Check(t.Context(), "policy.wasm", module, c)
		if err != nil || len(report.Problems) > 0 {
			t.Fatalf("%v, %+v", err, report)
		}
		return fmt.Sprint(report.Warnings)
	}
	if got := omissions(plugin.Embedded(), config(t)); got != "[]" {
		t.Errorf("the default policy: %s", got)
	}
	testenv.Slow(t)
	got := omissions(testguest.Module(t, "core/trial/testdata/greedy"), config(t))
	for _, want := range []string{"heterogeneous", "unequal shares", "partition list", "no backfill reservation", "not preempt", "prefers", "report its order"} {
		if !strings.Contains(got, want) {
			t.Errorf("nothing about %q in %s", want, got)
		}
	}
}
