package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testenv"
)

type files = map[string]string

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write changes the working tree. An empty text removes its file.
func write(t *testing.T, r repository, changes files) {
	t.Helper()
	for name, text := range changes {
		path := filepath.Join(r.root, name)
		if text == "" {
			must(t, os.Remove(path))
			continue
		}
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(text), 0o644))
	}
}

func git(t *testing.T, r repository, args ...string) {
	t.Helper()
	_, err := r.git("", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.org"}, args...)...)
	must(t, err)
}

func commit(t *testing.T, r repository) {
	t.Helper()
	git(t, r, "add", "--all")
	git(t, r, "commit", "--quiet", "--allow-empty", "--message=change")
}

// newRepository returns a module whose commit "release" has the files.
func newRepository(t *testing.T, released files) repository {
	testenv.Program(t, "git", "git")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	r := repository{root: t.TempDir()}
	git(t, r, "init", "--quiet")
	write(t, r, files{"go.mod": "module example.org/m\n\ngo 1.26\n", ".gitignore": "/bin\n"})
	write(t, r, released)
	commit(t, r)
	git(t, r, "tag", "release")
	return r
}

// wantMarked writes the files, and requires findings on exactly their lines that end with "// want".
func wantMarked(t *testing.T, r repository, changes files) {
	t.Helper()
	write(t, r, changes)
	want := map[string]bool{}
	for name, text := range changes {
		for i, line := range strings.Split(text, "\n") {
			if strings.HasSuffix(line, "// want") {
				want[fmt.Sprint(name, ":", i+1)] = true
			}
		}
	}
	findings, err := check(r, "release")
	must(t, err)
	got := map[string]bool{}
	for _, f := range findings {
		got[fmt.Sprint(f.position.Filename, ":", f.position.Line)] = true
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

func TestHeaderOfAnIfOnlyDeclaresOrAssignsErr(t *testing.T) {
	wantMarked(t, newRepository(t, nil), files{"a.go": `package a
func f() {
	if ok {}
	if v, ok := x[k]; ok {}
	if err = f(); err != nil {}
	if v, err = f(); err != nil {}
	switch n++; n {}
	if x[k] = true; err == nil {} // want
	if n++; n > 1 {} // want
	if n += 2; n > 1 {} // want
	if f(); ok {} // want
	if a, b = g(); a {} // want
	if s.err = f(); s.err != nil {} // want
	if last = err; ok {} // want
	if c <- 1; ok {} // want
	if ok {
	} else if n--; ok { // want
	}
}
var g = func() {
	if f(); ok {} // want
}`})
}

func TestOrOfErrorsHasNoLaterCall(t *testing.T) {
	r := newRepository(t, files{
		"lib/lib.go": "package lib\nfunc Stop() error { return nil }\nfunc Name() string { return `` }",
		"other.go":   "package a\nfunc stop() error\ntype fault struct{ error }\nfunc broken() *fault",
	})
	wantMarked(t, r, files{
		"a.go": `package a
import (
	"cmp"
	"example.org/m/lib"
	"example.org/m/missing"
)
func f(err, second error, errs []error, text string) {
	_ = cmp.Or(err, second)
	_ = cmp.Or(stop(), err)
	_ = cmp.Or(errs...)
	_ = cmp.Or(err, error(broken0), errs[len(errs)-1])
	_ = cmp.Or[error](err, lazy(func() { stop() }))
	_ = cmp.Or(text, lib.Name())
	_ = cmp.Or(cmp.Compare(1, 2), cmp.Compare(3, 4))
	_ = cmp.Or(missing.Name(), missing.Name())
	_ = cmp.Or(stop(), stop()) // want
	_ = cmp.Or(lib.Stop(), lib.Stop()) // want
	_ = cmp.Or(second, second, errs[index()]) // want
	_ = cmp.Or(broken(), broken()) // want
	_ = cmp.Or[error](nil, stop()) // want
	_ = cmp.Or(err, missing.Stop()) // want
}
func g() {
	err := missing.Stop()
	_ = cmp.Or(err, missing.Stop()) // want
}
func h(err string) { _ = cmp.Or(err, lib.Name()) }
type lazy func()
var broken0 *fault`,
		"alias.go":   "package a\nimport std \"cmp\"\nvar _ = std.Or(stop(), stop()) // want",
		"foreign.go": "package a\nimport cmp \"example.org/m/lib\"\nvar _ = cmp.Or(stop(), stop())",
	})
}

func TestEveryHandWrittenFileIsChecked(t *testing.T) {
	const code = "package a\nimport \"cmp\"\nfunc stop() error\nvar _ = cmp.Or(stop(), stop())"
	r := newRepository(t, files{
		"edited.go":               "package a",
		"kubernetes/go.mod":       "module example.org/k\n\ngo 1.26\n",
		"kubernetes/test/go.work": "go 1.26\n\nuse (\n..\n../..\n)\n",
		"kubernetes/lib/lib.go":   "package lib\nfunc Stop() error { return nil }",
	})
	write(t, r, files{"committed/a.go": code + " // want"})
	commit(t, r)
	wantMarked(t, r, files{
		"committed/a.go":   code + " // want",
		"edited.go":        code + " // want",
		"new dir/ä.go":     code + " // want",
		"tests/a_test.go":  code + " // want",
		"tagged/a.go":      "//go:build compat && !linux\n\n" + code + " // want",
		"wasm/a_wasip1.go": code + " // want",
		"kubernetes/a.go":  "package a\nimport (\"cmp\"; \"example.org/k/lib\")\nvar _ = cmp.Or(nil, lib.Stop()) // want",
		"generated/a.go":   "// Code generated by a tool. DO NOT EDIT.\n\n" + code,
		"bin/ignored.go":   code,
		"notes.txt":        code,
		"testdata/bad.go":  "not Go",
	})
}

func TestOnlyNewStatementsAreReported(t *testing.T) {
	const (
		head = "package a\nimport (\"cmp\"; \"example.org/m/lib\")\n"
		old  = "func old(err error) {\nif lib.Count(n); ok {}\n_ = cmp.Or(err, stop())\n}\n"
		twin = "func copied(err error) {\nif lib.Count(n); ok {} // want\n_ = cmp.Or(err, stop()) // want\n}\n"

		repackaged = `package b
import ("cmp"; "example.org/m/a")
func Old(err error) {
	for {
		if Count(n); ok { // a comment
			println()
		}
	}
	_ = cmp.Or(
		err,
		a.Stop(),
	)
}`
	)
	for name, changes := range map[string]files{
		"no change":            nil,
		"other lines":          {"a.go": head + "var x int\n" + old},
		"deleted file":         {"a.go": ""},
		"renamed file":         {"a.go": "", "b/b.go": head + old},
		"moved function":       {"a.go": head, "b.go": head + old},
		"renamed function":     {"a.go": head + strings.Replace(old, "old", "renamed", 1)},
		"other package":        {"a.go": head, "b/b.go": repackaged},
		"copy in its file":     {"a.go": head + twin + old},
		"copy in another file": {"b.go": head + twin},
		"move and copy":        {"a.go": "", "b.go": head + twin, "c.go": head + old},
		"copy of the function": {"0/a.go": head + strings.Replace(twin, "copied", "old", 1), "a.go": head + "\n" + old},
		"move to two places":   {"a.go": "", "b.go": head + strings.Replace(old, "old", "renamed", 1) + twin},
		"edited condition":     {"a.go": head + strings.Replace(old, "ok {}", "!ok {} // want", 1)},
		"edited argument":      {"a.go": head + strings.Replace(old, "stop())", "stop(1)) // want", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			wantMarked(t, newRepository(t, files{"a.go": head + old}), changes)
		})
	}
	t.Run("committed rename", func(t *testing.T) {
		r := newRepository(t, files{"a.go": head + old})
		git(t, r, "mv", "a.go", "b.go")
		commit(t, r)
		wantMarked(t, r, nil)
	})
}

func TestExitStatus(t *testing.T) {
	clean := newRepository(t, nil)
	faulty := newRepository(t, nil)
	write(t, faulty, files{"a.go": "package a\nfunc f() {\n\tif f(); true {}\n}"})
	commit(t, faulty)
	shallow := repository{root: t.TempDir()}
	git(t, shallow, "clone", "--quiet", "--depth=1", "file://"+faulty.root, ".")
	archive := repository{root: t.TempDir()}

	for name, c := range map[string]struct {
		tree       repository
		ci, prints string
		status     int
	}{
		"clean":          {tree: clean},
		"finding":        {tree: faulty, status: 1, prints: "a.go:3:2: the header of an if"},
		"shallow clone":  {tree: shallow, prints: "git fetch --unshallow"},
		"source archive": {tree: archive, prints: "nothing was checked"},
		"shallow in CI":  {tree: shallow, ci: "true", status: 2, prints: "nothing was checked"},
	} {
		t.Setenv("CI", c.ci)
		var out strings.Builder
		status := run(c.tree, "release", &out, &out)
		if status != c.status || !strings.Contains(out.String(), c.prints) {
			t.Errorf("%s: exit status %d and %q, want %d and %q", name, status, &out, c.status, c.prints)
		}
	}
}
