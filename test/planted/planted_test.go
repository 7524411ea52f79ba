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
	directory = flag.String("package", "", "plant faults in this `directory` of the repository")
	seed      = flag.Uint64("seed", 0, "of the sample; 0 draws one")
	count     = flag.Int("faults", 300, "size of the sample")
)

// leastPercent of a sample must be caught. That is 90% of the faults with an effect: in core/state, about 8% have none,
// which only reading can tell.
const leastPercent = 83

// binary is a package's tests with the switches.
type binary struct {
	instrumented
	dir, path string
}

func build(t *testing.T) *binary {
	dir, err := filepath.Abs(filepath.Join("../..", *directory))
	must(t, err)
	work, replaced := t.TempDir(), map[string]string{}
	b := &binary{dir: dir, path: filepath.Join(work, "test")}
	replace := func(path string, source []byte) {
		replaced[path] = filepath.Join(work, filepath.Base(path))
		must(t, os.WriteFile(replaced[path], source, 0o600))
	}
	paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		source, err := os.ReadFile(path)
		must(t, err)
		replace(path, b.add(t, path, source))
	}
	if len(b.faults) == 0 {
		t.Fatalf("%s has no conditions", *directory)
	}
	replace(filepath.Join(dir, "planted_switches.go"), fmt.Appendf(nil, switches, b.name, len(b.faults)+1))
	overlay, _ := json.Marshal(map[string]any{"Replace": replaced})
	must(t, os.WriteFile(filepath.Join(work, "overlay.json"), overlay, 0o600))
	out, err := exec.Command("go", "test", "-C", dir, "-vet=off", "-overlay", filepath.Join(work, "overlay.json"), "-c", "-o", b.path).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return b
}

// run bounds the time and the memory of the tests, because a fault may make a loop endless.
func (b *binary) run(t *testing.T, limit time.Duration, variable string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	command := exec.CommandContext(ctx, "prlimit", append([]string{"--data=4000000000", b.path}, args...)...)
	command.Dir, command.Env, command.WaitDelay = b.dir, append(os.Environ(), variable), time.Second
	return command.CombinedOutput()
}

// trace is a test's run without a fault.
type trace struct {
	test    string
	took    time.Duration
	reached []byte // by the ID of the fault
}

func (b *binary) traces(t *testing.T) (all []trace) {
	list, err := b.run(t, time.Minute, "PLANTED_FAULT=0", "-test.list", "^(Test|Fuzz)")
	must(t, err)
	marks := filepath.Join(t.TempDir(), "marks")
	for test := range strings.FieldsSeq(string(list)) {
		must(t, os.WriteFile(marks, make([]byte, len(b.faults)+1), 0o600))
		began := time.Now()
		if out, err := b.run(t, time.Hour, "PLANTED_MARKS="+marks, "-test.run", "^"+test+"$"); err != nil {
			t.Fatalf("%s fails without a fault:\n%s", test, out)
		}
		reached, err := os.ReadFile(marks)
		must(t, err)
		all = append(all, trace{test, time.Since(began), reached})
	}
	slices.SortFunc(all, func(a, b trace) int { return cmp.Compare(a.took, b.took) })
	return all
}

func TestPlantedFaultsAreCaught(t *testing.T) {
	if *directory == "" {
		testenv.Optional(t, "-package: run make test-planted")
	}
	b := build(t)
	traces := b.traces(t)
	for *seed == 0 {
		*seed = rand.Uint64N(1e6)
	}
	caught, sample := 0, rand.New(rand.NewPCG(*seed, 0)).Perm(len(b.faults))[:min(*count, len(b.faults))]
	for _, i := range sample {
		fails := func(tr trace) bool {
			if tr.reached[i+1] == 0 {
				return false
			}
			_, err := b.run(t, 5*tr.took+10*time.Second, fmt.Sprint("PLANTED_FAULT=", i+1), "-test.failfast", "-test.run", "^"+tr.test+"$")
			return err != nil
		}
		if slices.ContainsFunc(traces, fails) {
			caught++
		} else {
			t.Log("survived:", b.faults[i])
		}
	}
	t.Logf("%s, seed %d: caught %d of %d", *directory, *seed, caught, len(sample))
	if 100*caught < leastPercent*len(sample) {
		t.Errorf("fewer than %d%% were caught: add tests for the survivors that have an effect", leastPercent)
	}
}
