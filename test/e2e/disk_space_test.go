package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// leaves takes up the disk but for so many bytes, until the file that it returns is removed.
func (d *disk) leaves(room int64) (filler string) {
	d.t.Helper()
	var free unix.Statfs_t
	if err := unix.Statfs(d.path, &free); err != nil {
		d.t.Fatal(err)
	}
	file, err := os.Create(filepath.Join(d.path, "filler"))
	if err != nil {
		d.t.Fatal(err)
	}
	defer file.Close()
	if err := unix.Fallocate(int(file.Fd()), 0, 0, int64(free.Bavail)*free.Bsize-room); err != nil {
		d.t.Fatal(err)
	}
	return file.Name()
}

// TestNearlyFullDiskTakesNoJobInAndLetsTheOthersEnd leaves three controllers less room than their reserve: they refuse
// submissions, and take everything else. Once there is room again they take jobs in by themselves.
func TestNearlyFullDiskTakesNoJobInAndLetsTheOthersEnd(t *testing.T) {
	t.Parallel()
	d := newDisk(t, 768)
	c := newClusterWith(t, 3, "  disk_reserve = \"128MiB\"\n", "", d, d, d)
	c.addAgent("n1", 1)
	release := filepath.Join(c.dir, "release")
	running := c.submit(c.script("running", "while [ ! -e "+release+" ]; do sleep 0.05; done"))[0]
	waiting := c.submit(c.script("waiting", ""))[0]
	impatient, err := api.New(c.addresses(), api.WithRetryTimeout(time.Nanosecond))
	if err != nil {
		t.Fatal(err)
	}
	defer impatient.Close()
	submit := func() core.Kind {
		_, err := impatient.Submit(t.Context(), api.NewRequestKey(), []core.Submission{c.script("late", "")})
		return core.KindOf(err)
	}

	filler := d.leaves(64 << 20)
	eventually(t, hangTimeout, "submissions are refused", func() bool { return submit() == core.Exhausted })
	done, err := c.client.Cancel(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: waiting}}})
	if err != nil || done.Errors[0] != nil {
		t.Errorf("cancel: %v, %v", err, done.Errors)
	}
	writeFile(t, c.dir, "release", "", 0o644)
	if job := c.finish(running, hangTimeout); job.State != core.JobCompleted {
		t.Errorf("the job that ran ended %s", job.State)
	}
	follower := c.replicas[(c.indexOf(c.leader())+1)%3].name
	if err := c.client.DemoteMember(t.Context(), follower); err != nil {
		t.Errorf("demote %s: %v", follower, err)
	}
	if kind := submit(); kind != core.Exhausted {
		t.Errorf("a submission meanwhile gives kind %v, want exhausted", kind)
	}

	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "jobs are taken in again", func() bool {
		_, err := impatient.Submit(t.Context(), api.NewRequestKey(), []core.Submission{c.script("again", "")})
		return err == nil
	})
}

// TestLeaderWithoutRoomGivesWayToOneThatHasIt fills the disk of the leader alone: jobs are taken in again by another controller, and
// the one without room does not lead again.
func TestLeaderWithoutRoomGivesWayToOneThatHasIt(t *testing.T) {
	t.Parallel()
	disks := []*disk{newDisk(t, 256), newDisk(t, 256), newDisk(t, 256)}
	c := newClusterWith(t, 3, "  disk_reserve = \"128MiB\"\n", "", disks...)
	full := c.indexOf(c.leader())
	disks[full].leaves(64 << 20)
	eventually(t, hangTimeout, "another controller leads", func() bool { return c.indexOf(c.leader()) != full })
	c.submit(c.script("later", ""))
	if _, err := c.client.TransferLeadership(t.Context(), c.replicas[full].name); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "another controller leads again", func() bool { return c.indexOf(c.leader()) != full })
}

// TestLeaderWarnsOfAFollowersFullDisk also makes that follower lead, and submits while it hands over.
func TestLeaderWarnsOfAFollowersFullDisk(t *testing.T) {
	t.Parallel()
	disks := []*disk{newDisk(t, 256), newDisk(t, 256), newDisk(t, 256)}
	c := newClusterWith(t, 3, "  disk_reserve = \"128MiB\"\n", "", disks...)
	follower := (c.indexOf(c.leader()) + 1) % 3
	full := c.replicas[follower]
	filler := disks[follower].leaves(64 << 20)
	warns := func() bool {
		status, _, _ := cli(t, &cluster{dir: c.dir, replicas: []*replica{c.leader()}}, "", "status")
		members, _, _ := cli(t, c, "", "member", "list")
		return strings.Contains(status, "disk of controller "+full.name+" is nearly full") && strings.Contains(members, "low-disk")
	}
	eventually(t, hangTimeout, "the leader warns", warns)
	for range 3 {
		eventually(t, hangTimeout, full.name+" is made the leader", func() bool {
			_, err := c.client.TransferLeadership(t.Context(), full.name)
			return err == nil || full.leads()
		})
		c.submit(c.script("during the handover", ""))
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "the warning ends", func() bool { return !warns() })
}
