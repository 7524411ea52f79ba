// Package planted measures how many planted faults the tests of a package catch: make test-planted.
//
// The package is compiled once, with a switch for each fault. A first run of each test shows which faults it reaches,
// so a fault is tried only against those tests, the quickest first.
package planted

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

var (
	directory = flag.String("package", "", "plant faults in this `directory` of the repository; DIR/... includes the packages below")
	seed      = flag.Uint64("seed", 0, "of the sample; 0 draws one")
	count     = flag.Int("faults", 300, "size of the sample")
)

// leastPercent of a sample must be caught. That is 90% of the faults with an effect: in core/state, about 8% have none,
// which only reading can tell.
const leastPercent = 83

// binary is a package's tests with the switches.
type binary struct{ dir, path string }

// build returns the faults of all chosen packages, and the tests of each that has any.
func build(t *testing.T) (faults []string, binaries []binary) {
	dirs, err := exec.Command("go", "list", "-f", "{{.Dir}}", "../../"+*directory).Output()
	must(t, err)
	work, replaced, names := t.TempDir(), map[string]string{}, map[string]string{}
	replace := func(path string, source []byte) {
		replaced[path] = filepath.Join(work, fmt.Sprint(len(replaced), ".go"))
		must(t, os.WriteFile(replaced[path], source, 0o600))
	}
	var all instrumented
	for dir := range strings.SplitSeq(strings.TrimSpace(string(dirs)), "\n") {
		paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
		isTest := func(path string) bool { return strings.HasSuffix(path, "_test.go") || strings.HasSuffix(dir, "test") }
		if tests, _ := filepath.Glob(filepath.Join(dir, "*_test.go")); len(tests) > 0 {
			binaries = append(binaries, binary{dir, filepath.Join(work, filepath.Base(dir)+".test")})
		}
		for _, path := range slices.DeleteFunc(paths, isTest) {
			source, err := os.ReadFile(path)
			must(t, err)
			replace(path, all.add(t, path, source))
			names[dir] = all.name
		}
	}
	if len(all.faults) == 0 {
		t.Fatalf("%s has no conditions", *directory)
	}
	for dir, name := range names {
		replace(filepath.Join(dir, "planted_switches.go"), fmt.Appendf(nil, switches, name, len(all.faults)+1))
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": replaced})
	must(t, os.WriteFile(filepath.Join(work, "overlay.json"), overlay, 0o600))
	compile := exec.Command("go", "test", "-vet=off", "-overlay", filepath.Join(work, "overlay.json"), "-c", "-o", work+"/", "../../"+*directory)
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return all.faults, binaries
}

// run bounds the time and the memory of the tests, because a fault may make a loop endless.
func (b binary) run(t *testing.T, limit time.Duration, variable string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	command := exec.CommandContext(ctx, "prlimit", append([]string{"--data=4000000000", b.path}, args...)...)
	command.Dir, command.Env, command.WaitDelay = b.dir, append(os.Environ(), variable), time.Second
	return command.CombinedOutput()
}

// trace is a test's run without a fault.
type trace struct {
	binary
	test    string
	took    time.Duration
	reached []byte // by the ID of the fault
}

func (b binary) traces(t *testing.T, faults int) (all []trace) {
	list, err := b.run(t, time.Minute, "PLANTED_FAULT=0", "-test.list", "^(Test|Fuzz)")
	must(t, err)
	marks := filepath.Join(t.TempDir(), "marks")
	for test := range strings.FieldsSeq(string(list)) {
		must(t, os.WriteFile(marks, make([]byte, faults+1), 0o600))
		began := time.Now()
		if out, err := b.run(t, time.Hour, "PLANTED_MARKS="+marks, "-test.run", "^"+test+"$"); err != nil {
			t.Fatalf("%s fails without a fault:\n%s", test, out)
		}
		reached, err := os.ReadFile(marks)
		must(t, err)
		all = append(all, trace{b, test, time.Since(began), reached})
	}
	return all
}

func TestPlantedFaultsAreCaught(t *testing.T) {
	if *directory == "" {
		testenv.Optional(t, "-package: run make test-planted")
	}
	faults, binaries := build(t)
	var traces []trace
	for _, b := range binaries {
		traces = append(traces, b.traces(t, len(faults))...)
	}
	slices.SortFunc(traces, func(a, b trace) int { return cmp.Compare(a.took, b.took) })
	for *seed == 0 {
		*seed = rand.Uint64N(1e6)
	}
	caught, sample := 0, rand.New(rand.NewPCG(*seed, 0)).Perm(len(faults))[:min(*count, len(faults))]
	for _, i := range sample {
		fails := func(tr trace) bool {
			if tr.reached[i+1] == 0 {
				return false
			}
			_, err := tr.run(t, 5*tr.took+10*time.Second, fmt.Sprint("PLANTED_FAULT=", i+1), "-test.failfast", "-test.run", "^"+tr.test+"$")
			return err != nil
		}
		if slices.ContainsFunc(traces, fails) {
			caught++
		} else {
			t.Log("survived:", faults[i])
		}
	}
	t.Logf("%s, seed %d: caught %d of %d", *directory, *seed, caught, len(sample))
	if 100*caught < leastPercent*len(sample) {
		t.Errorf("fewer than %d%% were caught: add tests for the survivors that have an effect", leastPercent)
	}
}
