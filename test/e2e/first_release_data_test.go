package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// TestDataOfTheFirstVersionIsTakenOver upgrades a controller that has run alone, and starts two more beside it. Its data
// directory is one that the first version left: jobs that are over, wait, are held or depend on others, most of them in a
// snapshot and the newest in the log.
func TestDataOfTheFirstVersionIsTakenOver(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir()}
	data := filepath.Join(c.dir, "ctl-1")
	if err := os.Mkdir(data, 0o755); err != nil {
		t.Fatal(err)
	}
	command(t, "tar", "-xzf", "../testdata/first-version.tar.gz", "-C", data)
	c.form(3, "", "")
	for id, want := range map[core.JobID]core.JobState{
		1: core.JobCompleted, 2: core.JobFailed, 3: core.JobPending, 4: core.JobPending, 5: core.JobCancelled, 6: core.JobPending, 7: core.JobPending,
	} {
		jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: id}, false)
		if err != nil {
			t.Errorf("job %d: %v", id, err)
		} else if jobs[0].State != want {
			t.Errorf("job %d is %s, want %s", id, jobs[0].State, want)
		}
	}
	if id := c.submit(c.script("after", ""))[0]; id <= 7 {
		t.Errorf("job number %d was given out a second time", id)
	}
	eventually(t, hangTimeout, "all three have a vote", func() bool {
		members, _, err := c.client.Members(t.Context(), false)
		return err == nil && !slices.ContainsFunc(members, func(m *wire.MemberStatus) bool { return !m.GetVoter() })
	})
	c.replicas[0].kill() // the other two have it all
	eventually(t, hangTimeout, "another controller leads", func() bool { return c.replicas[1].leads() || c.replicas[2].leads() })
	if jobs, _, err := c.client.Job(t.Context(), core.JobRef{ID: 7}, false); err != nil || jobs[0].Spec.Name != "newest" {
		t.Errorf("job 7 without the controller that brought it: %v", err)
	}
}
