package setup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

// site is a cluster that Init and Join have set up: some controllers, and the node n1.
type site struct {
	t           *testing.T
	controllers []*testHost
	node        *testHost
	dir         string // for the jobs and the hooks
}

// newSite calls prepare, which may be nil, for each host before its set-up.
func newSite(t *testing.T, controllers int, prepare func(*testHost)) *site {
	testenv.Slow(t)
	t.Parallel()
	s := &site{t: t, node: newTestHost(t, "n1"), dir: t.TempDir()}
	var names []string
	for i := range controllers {
		names = append(names, fmt.Sprint("ctl-", i+1))
		s.controllers = append(s.controllers, newTestHost(t, names[i]))
	}
	for _, host := range append(slices.Clone(s.controllers), s.node) {
		if prepare != nil {
			prepare(host)
		}
	}
	invitations, err := s.controllers[0].found(t, map[string][]string{Controller: names})
	must(t, err)
	for _, host := range append(slices.Clone(s.controllers[1:]), s.node) {
		at := slices.IndexFunc(invitations, func(v Invitation) bool { return slices.Contains(v.Hosts, host.name) })
		must(t, host.join(t, invitations[at], invitations[at].As))
	}
	return s
}

// result is how a command has ended.
type result struct {
	stdout, stderr string
	code           int
}

func (r result) String() string { return fmt.Sprintf("status %d\n%s%s", r.code, r.stdout, r.stderr) }

// rowel runs a command on a controller, as the controller's user.
func (h *testHost) rowel(words ...string) result {
	return h.rowelWith([]string{"ROWEL_ADDR=unix:" + filepath.Join(h.root, "data", "rowel.sock")}, "", words...)
}

func (h *testHost) rowelWith(environment []string, stdin string, words ...string) result {
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(testenv.Binary(h.t), words...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + h.root}, environment...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = h.root, &stdout, &stderr
	cmd.Stdin = strings.NewReader(stdin)
	if err := cmd.Run(); cmd.ProcessState.ExitCode() < 0 { // it has not started, or a signal has ended it
		fmt.Fprintln(&stderr, err)
	}
	return result{stdout: stdout.String(), stderr: stderr.String(), code: cmd.ProcessState.ExitCode()}
}

// ok returns the output of a command that must succeed.
func (h *testHost) ok(words ...string) string {
	h.t.Helper()
	r := h.rowel(words...)
	if r.code != 0 {
		h.t.Fatalf("rowel %s: %v", strings.Join(words, " "), r)
	}
	return r.stdout
}

// add appends to the host's config.hcl.
func (h *testHost) add(text string) { h.edit("probes {", text+"\nprobes {") }

// script writes a program that appends its name to the file "ran", and returns its path.
func (s *site) script(name string) string {
	path := filepath.Join(s.dir, name)
	must(s.t, os.WriteFile(path, fmt.Appendf(nil, "#!/bin/sh\necho %s >>%s/ran\n", name, s.dir), 0o755))
	return path
}

// apply publishes the present settings with more blocks.
func (s *site) apply(more string, flags ...string) result {
	first := s.controllers[0]
	file := filepath.Join(s.dir, "shared.hcl")
	must(s.t, os.WriteFile(file, []byte(first.ok("config", "export")+more+"\n"), 0o644))
	return first.rowel(slices.Concat([]string{"config", "apply"}, flags, []string{file})...)
}

func (s *site) mustApply(more string, flags ...string) {
	s.t.Helper()
	if r := s.apply(more, flags...); r.code != 0 {
		s.t.Fatal(r)
	}
}

// lastHook runs a job, and returns the name of the script that has run last.
func (s *site) lastHook() string {
	s.t.Helper()
	_ = os.Remove(filepath.Join(s.dir, "ran"))
	s.controllers[0].ok("run", "--chdir", s.dir, "--", "true")
	ran, _ := os.ReadFile(filepath.Join(s.dir, "ran")) // no hook may have run
	return strings.TrimSpace(string(ran))
}

func (s *site) eventually(what string, holds func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("timed out: %s\n%v\n%s", what, s.controllers[0].rowel("status"), s.node.Log(s.t.Context(), agentUnit))
		}
	}
}

// awaitDifferences waits until these machines differ from the shared settings, as "KIND HOSTS" in the order of the kinds.
func (s *site) awaitDifferences(want ...string) {
	s.t.Helper()
	s.eventually(fmt.Sprint("the differences ", want), func() bool {
		var exported struct {
			Differences []struct{ Kind, Hosts string }
		}
		if json.Unmarshal([]byte(s.controllers[0].rowel("config", "export", "--json").stdout), &exported) != nil {
			return false
		}
		var got []string
		for _, d := range exported.Differences {
			got = append(got, d.Kind+" "+d.Hosts)
		}
		return slices.Equal(got, want)
	})
}

// shows reports whether "rowel config show" has a line with these words, in any spacing.
func (h *testHost) shows(words string) bool {
	shown := h.ok("config", "show", "--config", h.path(configName))
	return strings.Contains(strings.Join(strings.Fields(shown), " "), words)
}
