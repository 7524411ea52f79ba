package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// printsAttempt writes a line to each stream. Its first two attempts then wait to be requeued.
const printsAttempt = `n=${SLURM_RESTART_COUNT:-0}; echo "out $n"; echo "err $n" >&2; echo up >>up.$SLURM_JOB_ID; [ $n = 2 ] || exec sleep 600`

// requeueTwice lets a job of printsAttempt run three times.
func (c *cluster) requeueTwice(id core.JobID) {
	c.t.Helper()
	for attempt := 1; attempt <= 2; attempt++ {
		c.awaitFile(fmt.Sprint("up.", id), "up", attempt)
		c.rowel("scontrol", "requeue", id.String())
	}
	if job := c.finish(id, hangTimeout); job.State != core.JobCompleted {
		c.t.Fatalf("the job ended %s (%s)", job.State, job.Message)
	}
}

func TestEachAttemptHasItsOwnOutput(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 4)
	private := writeFile(t, c.dir, "100%.out", "of an older job\n", 0o600)
	id := c.sbatch(printsAttempt, "--output=100%%.out", "--error=%j.err")
	taken := writeFile(t, c.dir, fmt.Sprintf(".%d.err.%[1]d-2", id), "of another cluster\n", 0o644)
	c.requeueTwice(id)

	if out, errors := c.contents("100%.out"), c.contents(id.String()+".err"); out != "out 2\n" || errors != "err 2\n" {
		t.Errorf("the job's files have %q and %q", out, errors)
	}
	for attempt := 1; attempt <= 3; attempt++ {
		if got, want := c.rowel("logs", id.String(), "--stream=stdout", fmt.Sprint("--attempt=", attempt)), fmt.Sprintln("out", attempt-1); got != want {
			t.Errorf("attempt %d has %q, want %q", attempt, got, want)
		}
	}
	if _, stderr, code := cli(t, c, "", "logs", id.String(), "--attempt=4"); code == 0 || !strings.Contains(stderr, "no attempt 4") {
		t.Errorf("an attempt that never ran: exit code %d, %q", code, stderr)
	}
	if got := c.contents(filepath.Base(taken)); got != "of another cluster\n" {
		t.Errorf("a file with the hidden name has %q", got)
	}
	if info, err := os.Stat(private); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the output is no longer private: %v, %v", info, err)
	}
}

func TestRerunLeavesAFileWhereItIsIfItIsSharedOrHasAnOpenMode(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 4)
	c.sbatch("echo neighbour; echo up >>beside; exec sleep 600", "--output=shared", "--open-mode=append")
	c.awaitFile("beside", "up", 1)
	for name, test := range map[string]struct{ option, want string }{
		"shared":    {"--requeue", "out 0\nout 1\nout 2\n"},
		"appended":  {"--open-mode=append", "out 0\nout 1\nout 2\n"},
		"truncated": {"--open-mode=truncate", "out 2\n"},
	} {
		c.requeueTwice(c.sbatch(printsAttempt, "--output="+name, "--error=/dev/null", test.option))
		hidden, _ := filepath.Glob(filepath.Join(c.dir, "."+name+"*"))
		if got := c.contents(name); got != test.want || len(hidden) > 0 {
			t.Errorf("%s: got %q and the files %q, want %q", name, got, hidden, test.want)
		}
	}
}

func TestFollowingPrintsEachAttemptOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 4)
	id := c.sbatch(printsAttempt, "--output=out", "--error=/dev/null")
	var printed string
	var following sync.WaitGroup
	following.Go(func() { printed, _, _ = cli(t, c, "", "logs", "--follow", "--stream=stdout", id.String()) })
	c.requeueTwice(id)
	following.Wait()
	// The command may begin after the first attempt.
	if !strings.HasSuffix("out 0\nout 1\nout 2\n", printed) || printed == "" {
		t.Errorf("got %q", printed)
	}
}
