package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// tryGPU prints whether the devices cgroup denies the first NVIDIA GPU. Without a driver, the file cannot be opened anyway.
const tryGPU = `if LC_ALL=C head -c0 nvidia0 2>&1 | grep -q 'not permitted'; then echo denied; else echo allowed; fi`

// makeGPUFile creates the file of tryGPU.
func (c *cluster) makeGPUFile() {
	c.t.Helper()
	testenv.Root(c.t, "use the devices cgroup")
	var mount unix.Statfs_t
	if err := unix.Statfs(c.dir, &mount); err != nil || mount.Flags&unix.ST_NODEV != 0 {
		testenv.Missing(c.t, "a temporary directory that allows device files")
	}
	if err := unix.Mknod(filepath.Join(c.dir, "nvidia0"), unix.S_IFCHR|0o666, int(unix.Mkdev(195, 0))); err != nil {
		c.t.Fatal(err)
	}
}

func TestAgentWaitsForTheGPUDriverAfterABoot(t *testing.T) {
	t.Parallel()
	tree := testenv.NewTree(t, 1, 1, 1)
	tree.Unbound(0)
	tree.NVIDIA(0, 0)
	c := hardwareCluster(t, tree, `gres = "gpu:1"`)
	c.makeGPUFile()
	agent := c.agents[0]
	agent.stop()

	if err := os.Remove(filepath.Join(tree.Root, "sys/bus/pci/devices/0000:10:00.0/driver")); err != nil {
		t.Fatal(err)
	}
	tree.Write("proc/uptime", "12.50 20.00")
	agent.start()
	agent.awaitLogged("waiting for the GPU driver")
	tree.NVIDIA(0, 0)
	c.runHardwareCases([]hardwareCase{{"--gpus=1", tryGPU, "allowed"}, {"", tryGPU, "denied"}})
}

func TestAgentOffersAndIsolatesGPUsWhoseDriverLoadsLater(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"", `gres = "gpu:1"`} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			tree := testenv.NewTree(t, 1, 1, 1)
			tree.Unbound(0)
			c := hardwareCluster(t, tree, setting)
			c.makeGPUFile()
			gpus := func() uint32 { return c.node("n1").Capacity.Gres.Count(core.GresGPU) }
			if gpus() != 0 {
				t.Error("a GPU without a driver is offered")
			}
			early := c.submit(c.script("early", "touch started; "+untilFile("loaded")+tryGPU+" >early.out"))[0]
			c.waitForFile("started")

			tree.NVIDIA(0, 0)
			eventually(t, hangTimeout, "the GPU is offered", func() bool { return gpus() == 1 })
			c.touch("loaded")
			if job := c.finish(early, hangTimeout); job.State != core.JobCompleted || strings.TrimSpace(c.contents("early.out")) != "denied" {
				t.Errorf("the job from before the driver is %s, and the GPU is %s", job.State, c.contents("early.out"))
			}
			c.runHardwareCases([]hardwareCase{{"--gpus=1", tryGPU, "allowed"}, {"", tryGPU, "denied"}})
		})
	}
}
