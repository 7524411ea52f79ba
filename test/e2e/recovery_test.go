package e2e

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// TestOneOfThreeGoesOnAloneAfterRecovery loses two of three controllers for good. The third
// is recovered with every job that was acknowledged, but not while another one answers;
// one that comes back with its old directory takes itself out, and joins with an empty one.
func TestOneOfThreeGoesOnAloneAfterRecovery(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	var held []core.JobID
	for range 20 {
		held = append(held, c.submit(c.script("queued", ""))...)
	}
	one := c.leader()
	others := slices.DeleteFunc(slices.Clone(c.replicas), func(r *replica) bool { return r == one })
	one.process.kill()
	others[0].process.kill()
	raftRecover := func(option string) (output string, code int) {
		output, stderr, code := cli(t, c, "", "raft", "recover", one.data, option)
		return output + stderr, code
	}
	if output, code := raftRecover("--accept-data-loss"); code != core.ExitFailure || !strings.Contains(output, others[1].name+" at "+others[1].raft+" is running") {
		t.Fatalf("recovered beside a controller that answers: exit %d, %s", code, output)
	}
	others[1].process.kill()
	if output, code := raftRecover("--dry-run"); code != core.ExitOK || !strings.Contains(output, "Left behind "+others[1].name) {
		t.Fatalf("dry run: exit %d, %s", code, output)
	}
	if output, code := raftRecover("--accept-data-loss"); code != core.ExitOK {
		t.Fatalf("recover: exit %d, %s", code, output)
	}

	one.process.start()
	eventually(t, hangTimeout, one.name+" is ready alone", one.ready)
	c.checkJobs(&held)
	if next := held[len(held)-1]; next < 1_000_000 {
		t.Errorf("the first job after the recovery has ID %d, which a lost one can have had", next)
	}

	back := others[0]
	back.process.start()
	if code := back.process.wait(hangTimeout); code != core.ExitOK || !strings.Contains(back.process.log.String(), "cluster was recovered without this controller") {
		t.Errorf("%s came back with its old directory and exited %d:\n%s", back.name, code, back.process.log.tail(5))
	}
	if err := os.RemoveAll(back.data); err != nil {
		t.Fatal(err)
	}
	lendMachineCode(t, back.data)
	back.process.start()
	eventually(t, hangTimeout, back.name+" joins with an empty directory", back.ready)
	c.checkJobs(&held)
	for _, r := range []*replica{one, back} {
		r.process.stop()
		if out, err := exec.CommandContext(t.Context(), rowel, "raft", "verify", r.data).CombinedOutput(); err != nil {
			t.Errorf("verify %s: %v: %s", r.name, err, out)
		}
	}
}

// checkJobs makes sure that the cluster has these jobs, and gives a new one a new ID.
func (c *cluster) checkJobs(held *[]core.JobID) {
	c.t.Helper()
	if next := c.submit(c.script("another", "")); slices.Contains(*held, next[0]) {
		c.t.Errorf("job ID %d was given a second time", next[0])
	} else {
		*held = append(*held, next...)
	}
	jobs, err := c.client.Jobs(c.t.Context(), api.JobFilter{All: true})
	if err != nil {
		c.t.Fatal(err)
	}
	var got []core.JobID
	for _, job := range jobs {
		got = append(got, job.ID)
	}
	slices.Sort(got)
	if !slices.Equal(got, *held) {
		c.t.Errorf("jobs %v, want %v", got, *held)
	}
}
