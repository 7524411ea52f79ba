package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// nobody is a user that every Unix has and that owns nothing.
const nobody = 65534

// nobodysJob returns a job of another user in a directory of that user's, on a spool
// that the user can pass through. It needs root.
func nobodysJob(t *testing.T) (*fakeStream, *core.Job) {
	t.Helper()
	testenv.Root(t, "switch users")
	dir, err := os.MkdirTemp("", "agent")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	home := filepath.Join(dir, "home")
	if err := os.Mkdir(home, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(home, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(dir, 0o711); err != nil {
		t.Fatal(err)
	}
	n := startNode(t, filepath.Join(dir, "spool"))
	s := n.accept()
	s.welcome()
	job := testJob(t, 1)
	job.Spec.User, job.Spec.UID, job.Spec.GID, job.Spec.WorkDir = "nobody", nobody, nobody, home
	return s, job
}

func TestRootsAgentRunsTheJobAsItsUser(t *testing.T) {
	t.Parallel()
	s, job := nobodysJob(t)
	job.Spec.Output = "out"
	s.launch(job, script("id -u; id -g; id -G; touch mine"))
	if report := s.report(); report.State != core.JobCompleted {
		t.Fatalf("report %+v, want COMPLETED", report)
	}
	if got, want := readFile(t, job.Spec.WorkDir+"/out"), "65534\n65534\n65534\n"; got != want {
		t.Errorf("the job is %q, want %q", got, want)
	}
	if user := ownerOf(t, job.Spec.WorkDir+"/out"); user != nobody {
		t.Errorf("the output belongs to %d, want %d", user, nobody)
	}
}

func TestSpooledOutputBelongsToTheJobsUser(t *testing.T) {
	t.Parallel()
	s, job := nobodysJob(t)
	s.launch(job, script("echo hello"))
	s.report()
	s.read(&wire.ReadOutput{Request: 1}, job)
	if got, problem := s.rest(1, 0); got != "hello\n" || problem != "" {
		t.Errorf("got %q, error %q, want hello", got, problem)
	}
}

func TestOutputGoesNowhereTheUserCannotWrite(t *testing.T) {
	t.Parallel()
	s, job := nobodysJob(t)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Dir(secret), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(secret, job.Spec.WorkDir+"/link"); err != nil {
		t.Fatal(err)
	}
	job.Spec.Output = "link"
	s.launch(job, script("echo overwritten"))
	if report := s.report(); report.Reason != core.ReasonJobLaunchFailure || !strings.Contains(report.Message, "permission denied") {
		t.Errorf("report %+v, want a launch failure", report)
	}
	s.read(&wire.ReadOutput{Request: 1}, job)
	if got, problem := s.rest(1, 0); got != "" || !strings.Contains(problem, "permission denied") {
		t.Errorf("read %q, error %q, want that reading is refused", got, problem)
	}
	if got := readFile(t, secret); got != "secret" {
		t.Errorf("the file holds %q, want that it was left alone", got)
	}
}

// TestOutputGoesToTheUsersFilesWhateverLinksDo has the user turn a link between a file of theirs
// and one of root's while root's agent opens it.
func TestOutputGoesToTheUsersFilesWhateverLinksDo(t *testing.T) {
	t.Parallel()
	s, job := nobodysJob(t)
	secret := filepath.Join(filepath.Dir(job.Spec.WorkDir), "secret")
	if err := os.WriteFile(secret, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(job.Spec.WorkDir, "link")
	done, turned := make(chan struct{}), make(chan int)
	go func() {
		for turns := 0; ; turns++ {
			select {
			case <-done:
				turned <- turns
				return
			default:
			}
			_ = os.Symlink([]string{secret, "/tmp/../dev/null"}[turns%2], link+".next")
			_ = os.Rename(link+".next", link)
		}
	}()
	ended := map[core.JobState]int{}
	for i := range 20 {
		next := *job
		next.ID += core.JobID(i)
		spec := *job.Spec
		spec.Output = "link"
		if i%2 == 1 {
			spec.Output = "../home/./link" // what a pattern names is not cleaned, and need not be
		}
		next.Spec = &spec
		s.launch(&next, script("echo overwritten"))
		ended[s.report().State]++
	}
	close(done)
	if turns := <-turned; turns < 20 {
		t.Fatalf("the link was turned %d times", turns)
	}
	if got := readFile(t, secret); got != "secret" {
		t.Errorf("root's file holds %q after %v", got, ended)
	}
}

func TestDirectoryTheUserCannotEnterIsALaunchFailure(t *testing.T) {
	t.Parallel()
	s, job := nobodysJob(t)
	if err := os.Chown(job.Spec.WorkDir, 0, 0); err != nil {
		t.Fatal(err)
	}
	s.launch(job, script(""))
	if report := s.report(); report.Reason != core.ReasonJobLaunchFailure || !strings.Contains(report.Message, "working directory") {
		t.Errorf("report %+v, want a launch failure about the directory", report)
	}
}

// TestAgentThatUsersCannotReachSaysWhatToChange, for the administrator at once and for whoever has a job there.
func TestAgentThatUsersCannotReachSaysWhatToChange(t *testing.T) {
	t.Parallel()
	s, job := nobodysJob(t)
	shut := filepath.Dir(job.Spec.WorkDir)
	lacks := func() string {
		cfg := Config{NodeName: "n2", Controllers: []string{"c1:6817"}, SpoolDir: shut + "/other", Shim: thisProgram}
		other, err := New(cfg, nil, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(other.lacks, "\n")
	}
	if got := lacks(); strings.Contains(got, "closed") {
		t.Errorf("an agent lacks %q though all can pass to its spool", got)
	}
	if err := os.Chmod(shut, 0o700); err != nil {
		t.Fatal(err)
	}
	job.Spec.WorkDir = "/"
	s.launch(job, script(""))
	want := shut + " is not accessible to them, and jobs need " + shut + "/spool: chmod o+x " + shut + ", or set spool_dir"
	if report := s.report(); report.State != core.JobBootFail || !report.Unstarted || !strings.Contains(report.Drain, want) {
		t.Errorf("report %+v, want that the node is drained since %q", report, want)
	}
	if got := lacks(); !strings.Contains(got, shut+" is not accessible to them") {
		t.Errorf("an agent that is started there lacks %q, want that users cannot reach it", got)
	}
}
