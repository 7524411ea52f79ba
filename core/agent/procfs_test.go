package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// changedJob returns a copy of a job with another ID and specification.
func changedJob(job *core.Job, id int, change func(*core.JobSpec)) *core.Job {
	next, spec := *job, *job.Spec
	change(&spec)
	next.ID, next.Spec = core.JobID(id), &spec
	return &next
}

func TestUsersReachNoFileOfTheAgentsProcesses(t *testing.T) {
	t.Parallel()
	s, job := nobodysJob(t)
	// Like the agent's log: accessible itself, in a directory that is not.
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if _, err := log.WriteString("secret"); err != nil || log.Chmod(0o666) != nil {
		t.Fatal(err)
	}
	for name, target := range map[string]string{"maps": "/proc/self/maps", "dir": "/proc/thread-self", "twice": "dir/maps"} {
		if err := os.Symlink(target, filepath.Join(job.Spec.WorkDir, name)); err != nil {
			t.Fatal(err)
		}
	}
	id := 0
	for _, path := range []string{
		"maps", "dir/maps", "twice", "/proc/1/maps", "/proc/sys/../self/maps", fmt.Sprint("/dev/fd/", log.Fd(), "/x"),
		fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), log.Fd()), fmt.Sprintf("/proc/%d/root/etc/passwd", os.Getpid()),
	} {
		id++
		s.read(&wire.ReadOutput{Request: uint64(id)}, changedJob(job, id, func(s *core.JobSpec) { s.Output = path }))
		if got, problem := s.rest(uint64(id), 0); got != "" || !strings.Contains(problem, "permission denied") {
			t.Errorf("%s: read %.40q, error %q, want a refusal", path, got, problem)
		}
		for option, change := range map[string]func(*core.JobSpec){
			"input":  func(s *core.JobSpec) { s.Terms = &core.Terms{Input: path} },
			"output": func(s *core.JobSpec) { s.Output = path },
			"error":  func(s *core.JobSpec) { s.Error = path },
		} {
			id++
			s.launch(changedJob(job, id, change), script("true"))
			if report := s.report(); !strings.Contains(report.Message, "permission denied") || report.Drain != "" {
				t.Errorf("--%s=%s: report %+v, want a refusal", option, path, report)
			}
		}
	}
	for option, change := range map[string]func(*core.JobSpec){
		"chdir":  func(s *core.JobSpec) { s.WorkDir += "/dir" },
		"output": func(s *core.JobSpec) { s.Output = "/proc/sys/kernel/ns_last_pid" }, // its writer needs a capability
	} {
		id++
		s.launch(changedJob(job, id, change), script("true"))
		if report := s.report(); report.Reason != core.ReasonJobLaunchFailure {
			t.Errorf("--%s: report %+v, want a refusal", option, report)
		}
	}
	if got := readFile(t, log.Name()); got != "secret" {
		t.Errorf("the agent's file holds %q", got)
	}
	s.launch(changedJob(job, id+1, func(s *core.JobSpec) {
		s.Terms, s.Output = &core.Terms{Input: "/proc/version"}, os.DevNull
	}), script("grep Linux"))
	if report := s.report(); report.State != core.JobCompleted {
		t.Errorf("report %+v, want that a public file of /proc can be read", report)
	}
}

func TestStandardStreamNamesMeanTheJobsOwn(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	job, agents := testJob(t, 1), fmt.Sprint("/dev/fd/", log.Fd())
	if err := os.Symlink("/dev/stdout", filepath.Join(job.Spec.WorkDir, "link")); err != nil {
		t.Fatal(err)
	}
	const both, notStored = "out\nerr\n", ""
	for i, test := range []struct{ input, output, errors, want string }{
		{"", "file", "/dev/stdout", both},
		{"", "file", "/dev/stderr", both},
		{"", "file", "/proc/self/fd/1", both},
		{"", "file", agents, "out\n"},
		{"", "file", "link", "out\n"},
		{"", "/dev/stderr", "file", both},
		{"", "/dev/stdout", "file", "out\n"},
		{"", "/dev/stdout", "", both},
		{"", "/dev/stderr", "/dev/stdout", both},
		{"", "", "/dev/stdout", both},
		{"", "", "/dev/stderr", "out\n"},
		{"/dev/stdin", "/dev/fd/1", "", both},
		{agents, agents, "", notStored},
		{"link", "link", "", notStored},
	} {
		id := i + 1
		changed := changedJob(job, id, func(s *core.JobSpec) {
			s.Terms, s.Output, s.Error = &core.Terms{Input: test.input}, test.output, test.errors
		})
		s.launch(changed, script("cat && echo out && echo err >&2"))
		if report := s.report(); report.State != core.JobCompleted {
			t.Fatalf("%+v: report %+v", test, report)
		}
		s.read(&wire.ReadOutput{Request: uint64(id)}, changed)
		got, problem := s.rest(uint64(id), 0)
		if got != test.want || strings.Contains(problem, wire.OutputNotStored) != (test.want == notStored) {
			t.Errorf("%+v: the output is %q, error %q", test, got, problem)
		}
	}
	if got := readFile(t, log.Name()); got != "" {
		t.Errorf("the agent's file holds %q", got)
	}
}
