package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestSlurmLinksAndShimsUseRowelLite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2, `control_groups = "off"`)
	links := t.TempDir()
	if err := os.Symlink(rowel, filepath.Join(links, "squeue")); err != nil { // as 0.1.0 made it
		t.Fatal(err)
	}
	c.rowel("slurm-links", links)
	if target, err := os.Readlink(filepath.Join(links, "squeue")); target != rowel+"-lite" {
		t.Fatalf("squeue leads to %q, %v", target, err)
	}
	// Adding WorkDir makes squeue fetch whole records, which must give the same values as summaries.
	out, problem := runScript(t, c, links, `set -e
		readlink /proc/$PPID/exe
		id=$(sbatch --parsable -H -J 'a b' -t 5 -N 1 -n 2 --mem 10 --nice=3 --wrap true)
		sbatch -Q -H -a 1-3 --wrap true
		scontrol update JobId=$id TimeLimit=7
		for field in $(squeue --helpFormat | grep -v -e '^Time[UL][se]' -e PendingTime); do
			[ "$(squeue -h -j $id -O "$field:60")" = "$(squeue -h -j $id -O "$field:60,WorkDir" | cut -c-60)" ] || echo "$field differs"
		done
		squeue -h -t PD -o %j,%l -n 'a b'
		scontrol update NodeName=n1 State=DRAIN Reason=fan
		sinfo -h -o %E
		scontrol show config | grep -c '^ClusterName'`)
	if want := rowel + "-lite a b,7:00 fan 1"; out != want {
		t.Errorf("got %q, want %q\n%s", out, want, problem)
	}
	if help, err := exec.Command(filepath.Join(links, "squeue"), "-s", "--helpformat").Output(); !strings.Contains(string(help), "%i StepID") {
		t.Errorf("squeue -s --helpformat: %s, %v", help, err)
	}
}

// startTraced runs a program and reports whether it initialized the libraries of the daemons.
func startTraced(t *testing.T, program string, words ...string) (output string, full bool) {
	t.Helper()
	command := exec.Command(program, words...)
	command.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := command.CombinedOutput()
	if command.ProcessState == nil {
		t.Fatal(err)
	}
	full = regexp.MustCompile(`(?m)^init \S*(jsonschema|go-cmp|go-cty|prometheus|encoding/gob)`).Match(out)
	return regexp.MustCompile(`(?m)^init .*\n`).ReplaceAllString(string(out), "") + command.ProcessState.String(), full
}

func TestFrequentCommandsRunInRowelLite(t *testing.T) {
	t.Parallel()
	direct := filepath.Join(t.TempDir(), "direct") // only the name rowel redirects
	if err := os.Symlink(rowel, direct); err != nil {
		t.Fatal(err)
	}
	for _, words := range [][]string{
		{"version"}, {"version", ""}, {"version", "a b\n\xff"}, {"queue", "--help"}, {"submit", "--hlod"}, {"job"},
	} {
		want, wasFull := startTraced(t, direct, words...)
		if got, full := startTraced(t, rowel, words...); got != want || full || !wasFull {
			t.Errorf("%q: got %q (full program: %v), want %q (%v)", words, got, full, want, wasFull)
		}
	}
	long := slices.Concat([]string{"version"}, slices.Repeat([]string{"--json"}, 1000), []string{"--slurm"})
	if got, _ := startTraced(t, rowel, long...); !strings.Contains(got, `"slurm"`) {
		t.Errorf("a long command line lost its end: %s", got)
	}
}

func TestRowelRedirectsOnlyToItsOwnRowelLite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, step := range []struct {
		change string
		full   bool
	}{
		{`install "$0" rowel`, true},
		{`install /bin/false rowel-lite`, true},
		{`ln -f rowel rowel-lite`, true},
		{`install "$0-lite" rowel-lite`, false},
		{`chmod o+w rowel-lite`, true},
		{`chmod o-w rowel-lite && mv rowel-lite other && ln -s other rowel-lite`, true},
	} {
		change := exec.Command("sh", "-c", step.change, rowel)
		change.Dir = dir
		if out, err := change.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", step.change, err, out)
		}
		got, full := startTraced(t, filepath.Join(dir, "rowel"), "version")
		if full != step.full || !strings.HasSuffix(got, "exit status 0") {
			t.Errorf("after %s: %q, full program: %v", step.change, got, full)
		}
	}
}

// If any code can look up a method by reflection, as text/template does, the linker keeps all exported methods.
func TestRowelLiteHasNoUnusedMethods(t *testing.T) {
	t.Parallel()
	program, err := os.ReadFile(rowel + "-lite")
	if err != nil || !bytes.Contains(program, []byte("client.(*Client).Submit\x00")) {
		t.Fatalf("found no function names: %v", err)
	}
	if bytes.Contains(program, []byte("cli/v2.(*App).RunAsSubcommand\x00")) {
		t.Error("rowel-lite has unused methods: build it with -ldflags=-dumpdep and look for <ReflectMethod>")
	}
}
