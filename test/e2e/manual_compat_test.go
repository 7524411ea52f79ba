//go:build compat

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testenv"
)

// TestReleasedManual types each command of the last release's manual into three shells: the release, this build, and
// the release's commands with this build's daemons. The last two must give the exit status and output of the first.
func TestReleasedManual(t *testing.T) {
	t.Parallel()
	release := testenv.LastRelease()
	testenv.Root(t, "follow the manual as an administrator")
	tree, released := release.Tree(t), release.Binary(t)
	for _, page := range append(manualPages(t, tree), "../testdata/scripted.md") {
		name := strings.TrimPrefix(strings.TrimPrefix(page, tree+"/"), "../")
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		examples, err := parseExamples(string(text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if at := slices.IndexFunc(examples, manualExample.compiles); at >= 0 {
			examples = examples[:at]
		}
		if !slices.ContainsFunc(examples, manualExample.runs) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := manualComparison{t: t, release: release.Name}
			c.shells[allReleased] = newManualShell(t, examples, manualVersions{repository: tree, commands: released, daemons: released})
			c.shells[allUpgraded] = newManualShell(t, examples, manualVersions{repository: tree, commands: rowel, daemons: rowel})
			c.shells[oldCommands] = newManualShell(t, examples, manualVersions{repository: tree, commands: released, daemons: rowel})
			for _, example := range examples {
				c.follow(example)
			}
		})
	}
}

func (e manualExample) compiles() bool { return e.runs() && compilesGo.MatchString(e.setup+e.text) }

// The shells of a manualComparison.
const (
	allReleased = iota
	allUpgraded
	oldCommands
)

var shellNames = [...]string{"the release", "this build", "the release's commands with this build's daemons"}

// manualComparison follows one page in all shells, a command at a time.
type manualComparison struct {
	t       *testing.T
	release string
	shells  [len(shellNames)]*manualShell
}

// commandOutcome is what a script can see of a command.
type commandOutcome struct{ status, printed string }

func (c *manualComparison) follow(e manualExample) {
	for _, shell := range c.shells {
		if e.runs() {
			shell.runAll(e.line, e.setup)
		} else {
			shell.follow(e)
		}
	}
	switch {
	case !e.runs():
	case e.language == "sh":
		for script := e.text; script != ""; {
			var typed string
			typed, script = cutCommand(script)
			c.compare(e.line, typed, func(o commandOutcome) bool { return o.status == "0" })
		}
	default:
		for _, exchange := range strings.Split("\n"+e.text, "\n$ ")[1:] {
			typed, shown := cutCommand(exchange + "\n")
			c.compare(e.line, typed, func(o commandOutcome) bool { return showsOutput(shown, o.printed) })
		}
	}
}

// compare runs a command in all shells. It repeats one that only reads, until the release does what its page says and
// the others agree.
func (c *manualComparison) compare(line int, typed string, isDocumented func(commandOutcome) bool) {
	deadline := time.Now().Add(hangTimeout)
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		var outcomes [len(shellNames)]commandOutcome
		for i, shell := range c.shells {
			outcomes[i].printed, outcomes[i].status = shell.runForStatus(typed)
		}
		problems := ""
		for i, outcome := range outcomes {
			if isIntended(c.release, i, typed, outcome) {
				continue
			}
			if diff := cmp.Diff(outcomes[allReleased].stable(typed), outcome.stable(typed)); diff != "" {
				problems += fmt.Sprintf("-the release +%s:\n%s", shellNames[i], diff)
			} else if !isDocumented(outcome) {
				problems += fmt.Sprintf("%s, against the page: exit status %s\n%s", shellNames[i], outcome.status, outcome.printed)
			}
		}
		if problems == "" {
			return
		}
		if !onlyReads.MatchString(typed) || time.Now().After(deadline) {
			c.t.Errorf("line %d: $ %s%s", line, typed, problems)
			return
		}
		time.Sleep(pause)
	}
}

// stable returns the lines of an outcome that are the same in every run. They are sorted, because tasks print in any order.
func (o commandOutcome) stable(typed string) []string {
	lines := []string{"exit status " + o.status}
	if varyingOutput.MatchString(typed) {
		return lines
	}
	text := intendedLines.ReplaceAllString(varyingLines.ReplaceAllString(o.printed, ""), "")
	text = varyingValues.ReplaceAllString(text, "…")
	if varyingNumbers.MatchString(typed) {
		text = anyNumber.ReplaceAllString(text, "…")
	}
	return append(lines, slices.Sorted(strings.Lines(singleSpaced(text)))...)
}
