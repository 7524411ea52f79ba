package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

type checkout struct {
	t   *testing.T
	dir string
}

// newCheckout has one commit with a Makefile.
func newCheckout(t *testing.T, makefile string) checkout {
	testenv.Program(t, "git", "git")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("MAKEFLAGS", "")
	t.Setenv("TESTFLAGS", "")
	c := checkout{t: t, dir: t.TempDir()}
	c.git("init", "--quiet", "--initial-branch=main")
	c.write(".gitignore", "/bin/\n")
	c.commit("Makefile", makefile)
	return c
}

func (c checkout) git(args ...string) {
	c.t.Helper()
	if _, err := git(c.dir, append([]string{"-c", "user.name=test", "-c", "user.email=test@example.org"}, args...)...); err != nil {
		c.t.Fatal(err)
	}
}

func (c checkout) write(name, text string) {
	c.t.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
}

func (c checkout) commit(name, text string) {
	c.t.Helper()
	c.write(name, text)
	c.git("add", ".")
	c.git("commit", "--quiet", "--message", name)
}

func (c checkout) run(ctx context.Context, stages []stage, args ...string) (string, error) {
	var out strings.Builder
	err := run(ctx, c.dir, func(string) []stage { return stages }, args, &out)
	return out.String(), err
}

func matches(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("no %s in:\n%s", pattern, text)
		}
	}
}

func TestRunGoesOnAfterAFailureAndReportsEveryStage(t *testing.T) {
	c := newCheckout(t, `
bad:
	@echo the cause; false
good:
	@echo "$(TESTFLAGS) $(PARTS) $(A)" >bin/got
	@i=0; while [ $$i -lt 25 ]; do i=$$((i + 1)); echo '{"Action":"pass","Package":"p","Test":"Test'$$i'","Elapsed":'$$i'}'; done
`)
	out, err := c.run(t.Context(), []stage{
		{name: "bad"},
		{name: "sample", target: "good", testFlags: "-v", variables: []string{"A=b"}, list: "PARTS", suites: []suite{
			{name: "first", value: "1"}, {name: "second", value: "2", files: []string{"other"}}, {name: "third", value: "3", files: []string{"other"}},
		}},
		{name: "hours", suites: []suite{{long: true}}},
	}, "-setup", "60 20.5 1.6")
	matches(t, fmt.Sprint(err), `\.ci/run bad$`)
	matches(t, out, `the cause\n.*\n== bad FAILED`, `SLOWEST TESTS\n +25 +sample +p +Test25\n(.*\n){18} +6 .*Test6\n\n`,
		`\(installation\) +0 +60 +22 +passed\nbad +6\d +\d+ +\d+ +FAILED\nsample .* passed\ntotal +0 +6\d +2\d +FAILED\n`,
		`Included: (second|third) \(in rotation\)\nLeft out, for the changes since \w+: (second|third)\n$`)
	got, _ := os.ReadFile(filepath.Join(c.dir, "bin/got"))
	matches(t, string(got), `^-json -v 1 [23] b\n$`)
}

func TestBackgroundRunsBesideTheForegroundAndBeforeAStageThatIsAlone(t *testing.T) {
	testenv.Program(t, "chrt", "util-linux")
	c := newCheckout(t, `
await = i=0; until [ -e bin/$(1) ]; do sleep 0.05; [ $$((i += 1)) -lt 2000 ] || exit; done
first:
	test -z "$(TESTFLAGS)" && touch bin/first
lint:
	test -e bin/first && chrt -p $$$$ | grep -q SCHED_IDLE && touch bin/lint && $(call await,tests) && sleep 0.2 && touch bin/linted
second-lint:
	test -e bin/linted && sleep 0.2 && touch bin/second
tests:
	$(call await,lint) && touch bin/tests
timed:
	test -e bin/second
`)
	out, err := c.run(t.Context(), []stage{
		{name: "first", plain: true}, {name: "lint", lane: background}, {name: "second-lint", lane: background}, {name: "tests"}, {name: "timed", lane: alone},
	})
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestInterruptedRunStartsNothingAndFails(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if out, err := newCheckout(t, "a:\n").run(ctx, []stage{{name: "a"}}); err == nil || strings.Contains(out, "begins") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestInvalidArgumentsNameTheRemedy(t *testing.T) {
	c := newCheckout(t, "a:\n")
	for args, want := range map[string]string{"b": "-list has the names", "-since=never": "unknown commit", "-setup=x": "invalid -setup"} {
		_, err := c.run(t.Context(), []stage{{name: "a"}}, args)
		matches(t, fmt.Sprint(err), want)
	}
	out, _ := c.run(t.Context(), []stage{{name: "a"}, {name: "b"}}, "-list", "b")
	matches(t, out, `\na +a +no\nb +b +named\n$`)
}

func TestChangeBeginsWithTheBranch(t *testing.T) {
	origin := newCheckout(t, "")
	wants := func(c checkout, since string, files ...string) {
		t.Helper()
		got, err := readChange(c.dir, since)
		if slices.Sort(got.files); err != nil || !slices.Equal(got.files, files) {
			t.Errorf("got %q, %v; want %q", got.files, err, files)
		}
	}
	wants(origin, "")
	origin.commit("a", "")
	origin.commit("b", "")
	wants(origin, "", "a", "b") // without an upstream

	clone := checkout{t: t, dir: t.TempDir()}
	clone.git("clone", "--quiet", origin.dir, ".")
	wants(clone, "", "b") // nothing has changed, so the last commit counts
	origin.commit("pulled", "")
	clone.git("pull", "--quiet")
	clone.commit("c", "")
	clone.git("mv", "a", "moved")
	clone.write("new file", "")
	wants(clone, "", "a", "c", "moved", "new file")
	wants(clone, "HEAD", "a", "moved", "new file")
}
