package trial

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testenv"
)

// compileC builds a plugin of sdk/c as its header says.
func compileC(t testing.TB, name string) []byte {
	t.Helper()
	testenv.Program(t, "clang", "clang")
	testenv.Program(t, "wasm-ld", "lld")
	if _, err := os.Stat("/usr/include/wasm32-wasi/stdlib.h"); err != nil {
		testenv.Missing(t, "the WASI C library (Debian packages wasi-libc and libclang-rt-dev-wasm32)")
	}
	to := filepath.Join(t.TempDir(), filepath.Base(name)+".wasm")
	compile := exec.Command("clang", "--target=wasm32-wasi", "-O2", "-Wall", "-Wextra", "-Werror", "-mexec-model=reactor",
		"-Wl,--strip-all", "-I", "../../sdk/c", "-o", to, "../../sdk/c/"+name+".c")
	if said, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	module, err := os.ReadFile(to)
	if err != nil {
		t.Fatal(err)
	}
	return module
}

// compileAssemblyScript builds a plugin of sdk/assemblyscript as its rowel.ts says.
func compileAssemblyScript(t *testing.T, name string) []byte {
	t.Helper()
	asc, err := filepath.Abs("../../sdk/assemblyscript/node_modules/.bin/asc")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(asc); err != nil {
		testenv.Missing(t, "the AssemblyScript compiler (run npm ci in sdk/assemblyscript)")
	}
	dir := t.TempDir()
	copyFile(t, "../../sdk/assemblyscript/rowel.ts", dir+"/rowel.ts")
	copyFile(t, "../../sdk/assemblyscript/"+name+".ts", dir+"/plugin.ts")
	to := dir + "/plugin.wasm"
	compile := exec.Command(asc, "plugin.ts", "-O3", "--runtime", "stub", "--use", "abort=rowel/failed", "-o", to)
	compile.Dir = dir
	if said, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	module, err := os.ReadFile(to)
	if err != nil {
		t.Fatal(err)
	}
	return module
}

func TestPolicyInAssemblyScriptBreaksNoRuleAndPlansAsTheSameInGo(t *testing.T) {
	testenv.Slow(t)
	keepsOrder(t, compileAssemblyScript(t, "inorder"))
}

func TestCheckInAssemblyScriptBreaksNoRule(t *testing.T) {
	testenv.Slow(t)
	looksAtMemory(t, compileAssemblyScript(t, "available"))
}

func TestPolicyInCBreaksNoRuleAndPlansAsTheSameInGo(t *testing.T) {
	testenv.Slow(t)
	keepsOrder(t, compileC(t, "inorder"))
}

func TestPoliciesInOtherLanguagesChooseGPUsAndVictims(t *testing.T) {
	testenv.Slow(t)
	const source = "../../core/trial/testdata/choices"
	t.Run("C", func(t *testing.T) { makesChoices(t, compileC(t, source)) })
	t.Run("AssemblyScript", func(t *testing.T) { makesChoices(t, compileAssemblyScript(t, source)) })
}

// makesChoices checks the plan of testdata/choices in any language.
func makesChoices(t *testing.T, module []byte) {
	t.Helper()
	p, err := config(t).Host.Load(t.Context(), "choices.wasm", module, plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close(context.Background())
	got, err := p.Cycle(t.Context(), sdktest.New().Nodes(2, 8, 0).Offer("gpu:2,shard:8", 0, 1).
		Run(sdktest.Job{ID: 7, Licenses: "lic:1"}, 0, 1).Run(sdktest.Job{ID: 8, Licenses: "lic:1"}, 0).
		Queue(sdktest.Job{ID: 1}, sdktest.Job{ID: 2, Gres: "shard:1", LacksLicenses: true}).Picture())
	want := &abi.Plan{Cycle: 1, GPUs: []uint32{abi.AnyGPU, 3}, VictimOrders: []abi.VictimOrder{{Job: 1, Holders: []uint32{0, 2}}}}
	want.Add(abi.Proposal{Kind: abi.Start, Job: 0}, 0)
	want.Add(abi.Proposal{Kind: abi.Start, Job: 1}, 1)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

// keepsOrder holds a policy in another language against inorder in Go, plan by plan.
func keepsOrder(t *testing.T, module []byte) {
	t.Helper()
	c := config(t)
	report, err := Check(t.Context(), "inorder.wasm", module, c)
	if err != nil || len(report.Problems) > 0 || len(report.Calls) != 6 {
		t.Fatalf("%v, %+v", err, report)
	}
	p, err := c.Host.Load(t.Context(), "inorder.wasm", module, plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close(context.Background())
	pictures := []*abi.Picture{odd(), sdktest.New().Queue(sdktest.Job{ID: 1}).Picture()}
	for seed := range uint64(20) {
		pictures = append(pictures, sdktest.Synthetic(seed, 1+int(seed*7), int(seed*seed), float64(seed%5)/4))
	}
	for i, picture := range pictures {
		got, err := p.Cycle(t.Context(), picture)
		if err != nil {
			t.Fatal(err)
		}
		want := sdk.Run(inorder, picture)
		if len(want.Nodes) == 0 {
			want.Nodes = got.Nodes // nil or empty
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("picture %d (-Go +other):\n%s", i, diff)
		}
	}
	got, err := p.Cycle(t.Context(), sdktest.New().Nodes(1, 4, 0).Queue(
		sdktest.Job{ID: 1, Hints: map[string]string{"a": "b", "wait-for": "data"}},
		sdktest.Job{ID: 2, Hints: map[string]string{"wait-for": strings.Repeat("€", 85)}}, sdktest.Job{ID: 3},
	).Picture())
	want := []string{"waiting for data", "waiting for " + strings.Repeat("€", 81)}
	if err != nil || !slices.Equal(got.Reasons, want) || got.Proposals[1].Text != 2 || got.Proposals[2].Kind != abi.Start {
		t.Errorf("with hints: %+v, %v", got, err)
	}
}

// inorder is the policy of sdk/c/inorder.c.
func inorder(c *sdk.Cycle) {
	stopped := false
	for _, job := range backfill.Queue(c.Picture) {
		for !stopped && c.Left(job) > 0 && c.Start(job, firstFit(c, job)...) {
		}
		switch {
		case c.Left(job) == 0:
			continue
		case stopped:
			c.Skip(job, abi.BecausePriority)
		default:
			c.Skip(job, abi.BecauseResources)
		}
		stopped = true
	}
}

func firstFit(c *sdk.Cycle, job uint32) (nodes []uint32) {
	set, need, cpus, memory := c.Set(c.Jobs.Set[job]), c.Jobs.Nodes[job], c.Jobs.CPUs[job], c.Jobs.Memory[job]
	for n := nextFree(c.Free.CPUs, cpus, 0); n < len(c.Free.CPUs) && uint32(len(nodes)) < need; n = nextFree(c.Free.CPUs, cpus, n+1) {
		if c.Free.Memory[n] >= memory && set[n/64]>>(n%64)&1 != 0 {
			nodes = append(nodes, uint32(n))
		}
	}
	return nodes
}

func nextFree(free []uint32, need uint32, n int) int {
	for ; n+4 <= len(free); n += 4 {
		if four := (*[4]uint32)(free[n:]); four[3] >= need || four[2] >= need || four[1] >= need || four[0] >= need {
			break
		}
	}
	for n < len(free) && free[n] < need {
		n++
	}
	return n
}

// BenchmarkPolicyInC compares the policy in C with the same in Go run natively: 1,000 idle nodes, which it
// fills, and 10,000 jobs, which stand in order already.
func BenchmarkPolicyInC(b *testing.B) {
	p, err := config(b).Host.Load(b.Context(), "inorder.wasm", compileC(b, "inorder"), plugin.Limits{})
	if err != nil {
		b.Fatal(err)
	}
	defer p.Close(context.Background())
	picture := sdktest.Synthetic(1, 1000, 10_000, 0)
	clear(picture.Jobs.Priority)
	var ratios []float64
	for b.Loop() {
		began := time.Now()
		sdk.Run(inorder, picture)
		middle := time.Now()
		if _, err := p.Cycle(b.Context(), picture); err != nil {
			b.Fatal(err)
		}
		ratios = append(ratios, float64(time.Since(middle))/float64(middle.Sub(began)))
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "wasm/native")
}

func TestCheckInCBreaksNoRule(t *testing.T) { looksAtMemory(t, compileC(t, "available")) }

// looksAtMemory asks a check in another language, with and without configuration.
func looksAtMemory(t *testing.T, module []byte) {
	t.Helper()
	for config, want := range map[string][3]string{
		`{}`:                 {"fit", "fit", "unfit: 0 MiB of memory are available, the minimum is 128"},
		`{"min_mib":0}`:      {"fit", "fit", "fit"},
		`{"min_mib":200000}`: {"unfit: 128000 MiB of memory are available, the minimum is 200000", "fit", "unfit: 0 MiB of memory"},
	} {
		c := configWith(t, config)
		report, err := Check(t.Context(), "available.wasm", module, c)
		if err != nil || len(report.Problems) > 0 {
			t.Fatalf("%s: %v, %+v", config, err, report)
		}
		for i, call := range report.Calls {
			if !strings.HasPrefix(call.Answer, want[i]) {
				t.Errorf("%s about %s: %q, want %q", config, call.Question, call.Answer, want[i])
			}
		}
	}
	c := configWith(t, `{"min_mib":-1}`)
	if _, err := Check(t.Context(), "available.wasm", module, c); err == nil || !strings.Contains(err.Error(), "/min_mib") {
		t.Errorf("got %v", err)
	}
}
