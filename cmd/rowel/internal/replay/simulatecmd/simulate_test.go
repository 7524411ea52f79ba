package simulatecmd_test

import (
	"encoding/json"
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestSimulateComparesPoliciesOnATrace(t *testing.T) {
	testenv.Slow(t)
	dir := t.TempDir()
	strict := clitest.WriteFile(t, filepath.Join(dir, "strict.json"), `{"backfill": "none"}`)
	picture := filepath.Join(dir, "out.svg")
	trace := "../../../../../core/simulation/testdata/archive.swf"
	text := rowel.Run(t, "simulate", "--trace", trace, "--against", "backfill", "--against-config", strict, "--plot", picture).OK(t)
	for _, want := range []string{"wait, p99 ", "wait, longest ", "3 jobs (" + trace + ") on 4 nodes with 16 CPUs\n", "jobs that ran                        3              3\n", "USER  JOBS CPU-HOURS     WAIT SLOWDOWN     WAIT SLOWDOWN\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
	drawn, err := os.ReadFile(picture)
	if err != nil || xml.Unmarshal(drawn, new(struct{})) != nil {
		t.Errorf("the plot is no SVG: %v\n%s", err, drawn)
	}
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	var told struct {
		Workload   string
		Jobs, CPUs int
		Policies   []struct{ Jobs int }
	}
	if err := json.Unmarshal([]byte(rowel.Run(t, "simulate", "--jobs", "20", "--nodes", "2x8x16G", "--json").OK(t)), &told); err != nil {
		t.Fatal(err)
	}
	if told.Jobs != 20 || told.Policies[0].Jobs != 20 || told.CPUs != 16 || !strings.HasPrefix(told.Workload, "synthetic") {
		t.Errorf("of a made-up workload it says %+v", told)
	}
}

func TestSimulateReportsHeterogeneousJobs(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	trace := clitest.WriteFile(t, filepath.Join(t.TempDir(), "sacct.txt"), "JobID|Submit|Elapsed|Timelimit|NCPUS\n1|9|60|5|8\n2+0|9|60|5|1\n2+1|9|60|5|1\n")
	for split, want := range map[string]string{"0": "heterogeneous jobs 1 heterogeneous wait, mean 00:01:00", "1": "heterogeneous jobs 2"} {
		text := strings.Join(strings.Fields(rowel.Run(t, "simulate", "--trace", trace, "--nodes", "2x4", "--heterogeneous", split).Stdout), " ")
		if !strings.Contains(text, "jobs that ran 2") || !strings.Contains(text, want) {
			t.Errorf("it does not say %q: %s", want, text)
		}
	}
	rowel.Run(t, "simulate", "--heterogeneous", "2").Fails(t, core.ExitUsage, "must be from 0 to 1")
}

func TestSimulateRefusesWhatItCannotDo(t *testing.T) {
	t.Parallel()
	small := clitest.WriteFile(t, filepath.Join(t.TempDir(), "small.swf"), "1 0 0 10 4 0 0 4 300 0 1 3\n")
	rowel.Run(t, "simulate", "--trace", small).Fails(t, core.ExitBadInput, "does not give the size of its machine: give --nodes")
	rowel.Run(t, "simulate", "--node-labels", "rack").Fails(t, core.ExitUsage, "such as rack=32")
	rowel.Run(t, "simulate", "--nodes", "12").Fails(t, core.ExitUsage, `invalid node group "12"`)
	rowel.Run(t, "simulate", "--trace", small, "--from-history").Fails(t, core.ExitUsage, "are mutually exclusive")
	rowel.Run(t, "simulate", "--policy", small).Fails(t, core.ExitBadInput, "this is not a valid WebAssembly module")
}

func TestSimulateTakesADirectoryForNoPolicy(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("strict", 0o700); err != nil { // as rowel plugin new leaves one behind
		t.Fatal(err)
	}
	address := clitest.RefusingAddress(t)
	rowel.Run(t, "simulate", "--policy", "strict", "--address", address, "--retry-timeout", "100ms").Fails(t, core.ExitUnavailable, address)
}

func TestSimulateRunsAndPacksAPodList(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	args := []string{"simulate", "--trace", "../podfile/testdata/pods.csv", "--inventory", "../podfile/testdata/nodes.csv"}
	// Best fit puts the first pod on the only T4, which the other two require.
	if text := rowel.Run(t, args...).OK(t); !strings.Contains(strings.Join(strings.Fields(text), " "), "GPU allocation 15.00%") {
		t.Errorf("want 225 of 1500 GPU-seconds:\n%s", text)
	}
	var told struct {
		GPUs    int
		Packing []struct {
			Runs []struct{ Seed, Placed, Dropped int }
		}
	}
	if err := json.Unmarshal([]byte(rowel.Run(t, append(args, "--fill=1.3", "--seed=7", "--runs=2", "--json")...).OK(t)), &told); err != nil {
		t.Fatal(err)
	}
	if last := told.Packing[0].Runs[1]; told.GPUs != 5 || last.Seed != 8 || last.Placed == 0 || last.Dropped == 0 {
		t.Errorf("got %+v", told)
	}
	rowel.Run(t, "simulate", "--runs=0").Fails(t, core.ExitUsage, "must be from 1 to 1000")
	rowel.Run(t, "simulate", "--fill=130").Fails(t, core.ExitUsage, "such as 1.3")
	rowel.Run(t, "simulate", "--fill=1").Fails(t, core.ExitBadInput, "no GPUs to pack")
}

func TestSimulateNeedsNodesForSacctOutput(t *testing.T) {
	t.Parallel()
	const trace = "../../slurmformat/sacctfile/testdata/sacct.txt"
	rowel.Run(t, "simulate", "--trace", trace).Fails(t, core.ExitBadInput, "give --slurm-conf or --nodes")
	rowel.Run(t, "simulate", "--nodes", "1x1", "--slurm-conf", "slurm.conf").Fails(t, core.ExitUsage, "are mutually exclusive")
}
