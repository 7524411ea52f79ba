package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestRuleOrdersTheQueueThatUsersSee follows a rule from shadow mode to its rollback, on three controllers.
func TestRuleOrdersTheQueueThatUsersSee(t *testing.T) {
	t.Parallel()
	c := scriptCluster{cluster: newCluster(t, 3, ""), t: t}
	c.addAgent("n1", 1)
	c.wrap("while ! test -e "+c.dir+"/go; do sleep 0.1; done", "-t600")
	c.awaitOutput("queue", " R ")
	var ids []core.JobID
	for _, limit := range []string{"-t60", "-t5", "-t30"} {
		ids = append(ids, c.wrap("echo $ROWEL_JOB_ID >>"+c.dir+"/order", limit))
	}
	long, short, middle := ids[0], ids[1], ids[2]
	w := c.startWeb("", "")
	_, token := w.token(client.TokenRequest{Name: "admin"})
	pageShows := func(path, pattern string) {
		t.Helper()
		eventually(t, hangTimeout, fmt.Sprint(path, " shows ", pattern), func() bool {
			_, page, _ := w.do("GET "+path, "Authorization: Bearer "+token)
			return regexp.MustCompile(pattern).MatchString(page)
		})
	}
	shows := func(first, second, third core.JobID) {
		t.Helper()
		lines := fmt.Sprintf(`^\s*%d\b.*\n\s*%d\b.*\n\s*%d\b`, first, second, third)
		c.awaitOutput("squeue -h -t PD", lines)
		c.awaitOutput("squeue -h --start", lines)
		c.awaitOutput("priority --noheader --stale", lines)
		c.awaitOutput(fmt.Sprint("explain ", first), "No job is ahead")
		pageShows("/jobs?state=pending", fmt.Sprintf(`(?s)/jobs/%d".*/jobs/%d".*/jobs/%d"`, first, second, third))
	}
	activate := func(verb, score string) {
		writeFile(t, c.dir, "site.lua", "rowel.rule { score = function(job) return "+score+" end }", 0o644)
		c.rowel("plugin", verb, "site.lua")
	}

	activate("shadow", "-job.time_seconds")
	c.awaitOutput("plugin shadow report gate", fmt.Sprintf("job %d: position 1 instead of 2", short))
	shows(long, short, middle)
	c.rowel("plugin", "shadow", "stop")

	activate("activate", "-job.time_seconds")
	shows(short, middle, long)
	c.awaitOutput(fmt.Sprint("sprio -h -o %S -j ", short), fmt.Sprint(core.BasePriority-300))
	c.awaitOutput(fmt.Sprint("explain ", short), "the site's share is -300 for the score -300")
	pageShows(fmt.Sprint("/jobs/", short), "share is -300 for the score -300")

	activate("activate", "job.time_seconds / 7")
	shows(long, middle, short)
	c.rowel("plugin", "rollback", "site")
	shows(short, middle, long)

	c.rowel("scontrol", "top", long.String())
	shows(long, short, middle)
	writeFile(t, c.dir, "go", "", 0o644)
	c.finish(middle, hangTimeout)
	if got, _ := os.ReadFile(c.dir + "/order"); string(got) != fmt.Sprintf("%d\n%d\n%d\n", long, short, middle) {
		t.Errorf("the jobs ran in the order %q", got)
	}
}

func TestWFPGivesOneScheduleInEveryLanguage(t *testing.T) {
	t.Parallel()
	testenv.Slow(t)
	dir := t.TempDir()
	run := func(in string, args ...string) []byte {
		t.Helper()
		command := exec.Command(rowel, args...)
		command.Dir, command.Env = filepath.Join(dir, in), append(os.Environ(), "CARGO_NET_OFFLINE=true", "GOFLAGS=-trimpath")
		command.Env = append(command.Env, "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
		var stderr strings.Builder
		command.Stderr = &stderr
		out, err := command.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s%s", args, err, out, &stderr)
		}
		return out
	}
	simulate := func(policy string) map[string]any {
		var report struct{ Policies []map[string]any }
		text := run("", "simulate", "--json", "--jobs", "600", "--nodes", "8x16", "--load", "1.2", "--policy", policy)
		if err := json.Unmarshal(text, &report); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		for _, key := range []string{"policy", "policy_seconds", "fuel"} {
			delete(report.Policies[0], key)
		}
		return report.Policies[0]
	}
	run("", "plugin", "new", "--lang", "lua", "rule", "in-lua")
	want := simulate("in-lua/in-lua.lua")
	if cmp.Equal(want, simulate("backfill")) {
		t.Errorf("the rule changes nothing: %+v", want)
	}
	for _, language := range []string{"go", "rust"} {
		libraries, _ := exec.Command("rustc", "--print", "target-libdir", "--target", "wasm32-unknown-unknown").Output()
		if _, err := os.Stat(strings.TrimSpace(string(libraries))); err != nil && language == "rust" {
			testenv.Missing(t, "Rust with the target wasm32-unknown-unknown")
		}
		name := "in-" + language
		run("", "plugin", "new", "--lang", language, "rule", name)
		run(name, "plugin", "test")
		run(name, "plugin", "build")
		if diff := cmp.Diff(want, simulate(name+"/"+name+".wasm")); diff != "" {
			t.Errorf("%s differs from Lua: %s", language, diff)
		}
	}
}
