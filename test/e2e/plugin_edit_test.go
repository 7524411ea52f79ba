package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

var deferralOfTemplate = regexp.MustCompile(`return "(set a time limit|edit \d+)`)

// editRule changes the reason for which the template of a Go rule defers a job without a time limit.
func editRule(t testing.TB, dir string, number int) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "main.go"))
	if err != nil || !deferralOfTemplate.Match(text) {
		t.Fatalf("%v\n%s", err, text)
	}
	writeFile(t, dir, "main.go", deferralOfTemplate.ReplaceAllString(string(text), fmt.Sprintf(`return "edit %d`, number)), 0o644)
}

func TestPluginGoesFromItsSourceToTheClusterInOneCommand(t *testing.T) {
	t.Parallel()
	testenv.Slow(t)
	c := scriptCluster{cluster: newCluster(t, 1, ""), t: t}
	c.variables = []string{"GOFLAGS=-trimpath"}
	c.addAgent("n1", 1)
	fails := func(want string, args ...string) {
		t.Helper()
		if _, stderr, code := cli(t, c.cluster, "", append([]string{"plugin"}, args...)...); code == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%s ended with %d: %s", args, code, stderr)
		}
	}
	c.rowel("plugin", "new", "rule", "mine")
	fails("write ./mine", "activate", "mine")
	c.rowel("plugin", "activate", "./mine")
	c.wrap("true")
	c.awaitOutput("squeue -h -o %R", "mine: set a time limit")

	// An edit needs no version, and can be undone.
	for edit := 1; edit <= 2; edit++ {
		editRule(t, filepath.Join(c.dir, "mine"), edit)
		c.rowel("plugin", "activate", "mine/")
		c.awaitOutput("squeue -h -o %R", fmt.Sprint("mine: edit ", edit))
	}
	c.awaitOutput("plugin activate mine", `^Already active: mine@0\.1\.0\+[0-9a-f]{8}\n$`)
	c.rowel("plugin", "rollback", "mine")
	c.awaitOutput("squeue -h -o %R", "mine: edit 1")

	// The module that was rolled back is installed, but not under the version that it declares.
	c.rowel("plugin", "build", "mine")
	fails("mine@0.1.0", "install", "mine.wasm")
	editRule(t, filepath.Join(c.dir, "mine"), 3)
	c.rowel("plugin", "activate", "./mine")
	c.rowel("plugin", "activate", "mine.wasm")
	c.awaitOutput("squeue -h -o %R", "mine: edit 2")

	writeFile(t, c.dir, "mine.lua", `rowel.check { run = function() end }`, 0o644)
	fails("name conflict", "activate", "mine.lua")
	writeFile(t, c.dir, "other.lua", "", 0o644)
	fails("name one of mine.lua, other.lua", "activate", ".")
	writeFile(t, filepath.Join(c.dir, "mine"), "broken.go", "package main\nfunc", 0o644)
	fails("broken.go:2", "activate", "./mine")
	fails("no such file", "activate", "./absent")
	fails("plugin install", "activate", "https://example.invalid/mine.wasm")
	c.awaitOutput("squeue -h -o %R", "mine: edit 2")
}

func TestShadowPrintsWhatACheckFindsOnEachNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	for node, cpus := range map[string]int{"n1": 1, "n2": 2, "n3": 1} {
		c.addAgent(node, cpus)
	}
	if err := os.Mkdir(filepath.Join(c.dir, "size"), 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, c.dir, "size/size.lua", `rowel.check { on_failure = "keep", run = function(node)
		rowel.publish("cpus", node.facts.cpus)
		if node.facts.cpus < 2 then return "too small" end
	end }`, 0o644)
	const want = "n[1,3]: unhealthy: too small, cpus=1\nn2: healthy, cpus=2\n"
	eventually(t, hangTimeout, "the results are printed", func() bool { // the agents may compile for longer than the command waits
		_, stderr, code := cli(t, c, "", "plugin", "shadow", "./size")
		if code != 0 {
			t.Fatal(stderr)
		}
		return strings.Contains(stderr, want)
	})
}

// BenchmarkEditToEffect compares the CPU time of the commands and the controller, from an edit of a Go rule until it is
// active. 0.6.0 gets its four commands with the tests, those of its manual with a check instead, and the fewest that it needs.
func BenchmarkEditToEffect(b *testing.B) {
	measure := func(binary, script string) func() time.Duration {
		c := &cluster{t: b, dir: b.TempDir(), binary: binary}
		c.form(1, "", "")
		run := func(script string) time.Duration {
			before := usedBy(b, c.replicas[0].daemon())
			shell := exec.Command("sh", "-ec", script)
			shell.Dir = c.dir
			shell.Env = append(os.Environ(), "rowel="+binary, "ROWEL_ADDR="+c.addresses()[0], "GOFLAGS=")
			if out, err := shell.CombinedOutput(); err != nil {
				b.Fatalf("%v\n%s", err, out)
			}
			return shell.ProcessState.UserTime() + shell.ProcessState.SystemTime() + usedBy(b, c.replicas[0].daemon()) - before
		}
		run("$rowel plugin new rule mine")
		edits := 0
		next := func() time.Duration {
			edits++
			editRule(b, filepath.Join(c.dir, "mine"), int(time.Now().UnixMicro())) // no earlier run has left it in Go's cache
			return run(fmt.Sprintf("cd mine; version=0.1.%d; %s", edits, script))
		}
		next() // it compiles the standard library and the SDK
		return next
	}
	const build, install = `sed -i "s/Version: \"[^\"]*/Version: \"$version/" main.go; $rowel plugin build; `,
		`$rowel plugin install mine.wasm; $rowel plugin activate mine@$version`
	release := testenv.Releases()[5].Binary(b)
	tested := measure(release, "go test .; "+build+"$rowel plugin test; "+install)
	manual := measure(release, build+"$rowel plugin check mine.wasm; "+install)
	least, present := measure(release, build+install), measure(rowel, "$rowel plugin activate .")
	var ofTested, ofManual, ofLeast, now time.Duration
	for b.Loop() {
		ofTested += tested()
		ofManual += manual()
		ofLeast += least()
		now += present()
	}
	b.ReportMetric(now.Seconds()/float64(b.N), "cpu-s")
	b.ReportMetric(now.Seconds()/ofTested.Seconds(), "x-0.6.0-tested")
	b.ReportMetric(now.Seconds()/ofManual.Seconds(), "x-0.6.0-checked")
	b.ReportMetric(now.Seconds()/ofLeast.Seconds(), "x-0.6.0-unchecked")
}
