package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// busyboxImage writes image.sqsh to a directory. more, if set, adds files to its root.
func busyboxImage(t testing.TB, dir string, more func(root string), options ...string) string {
	t.Helper()
	if _, err := exec.LookPath("crun"); err != nil {
		testenv.Program(t, "runc", "runc")
	}
	const script = `mkdir -p root/bin root/etc && cp "$0" root/bin/busybox && echo original >root/etc/marker &&
		for applet in sh cat sleep touch true; do ln -s busybox root/bin/$applet; done`
	run := func(program string, arguments ...string) {
		command := exec.Command(program, arguments...)
		command.Dir = dir
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", program, err, output)
		}
	}
	run("sh", "-c", script, testenv.Program(t, "busybox", "busybox-static"))
	if more != nil {
		more(filepath.Join(dir, "root"))
	}
	run(testenv.Program(t, "mksquashfs", "squashfs-tools"), append([]string{"root", "image.sqsh", "-all-root"}, options...)...)
	return filepath.Join(dir, "image.sqsh")
}

// containerProcesses returns the IDs of the keepers and FUSE processes of the cluster's jobs.
func (c *cluster) containerProcesses() (found []string) {
	paths, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, path := range paths {
		if text, _ := os.ReadFile(path); strings.Contains(string(text), "ROWEL_CONTAINER_KEEPER="+c.dir) {
			found = append(found, filepath.Base(filepath.Dir(path)))
		}
	}
	return found
}

// A named container survives its step, signals, a suspension and the agent, and serves tasks while they handle SIGTERM.
func TestNamedContainerLastsAsLongAsItsJob(t *testing.T) {
	t.Parallel()
	image := busyboxImage(t, t.TempDir(), nil)
	c, job := gang(t, 1, 2, 2, strings.NewReplacer("srun", rowel+" run").Replace(`
		srun --container-image `+image+` --container-name a sh -c 'echo $SLURMD_NODENAME >/etc/marker'
		trap 'echo >signalled' TERM; echo >prepared; `+awaitFile("signalled")+`; trap - TERM; `+awaitFile("restarted")+`
		export PYXIS_CONTAINER_NAME=a PYXIS_CONTAINER_MOUNTS=$PWD:/w
		srun true
		srun sh -c 'trap "cat /etc/marker >>/w/usr1" USR1; trap "cat /etc/marker >>/w/term; exit" TERM
			cat /proc/$PPID/cmdline >/w/parent-$SLURM_PROCID; touch /w/up-$SLURM_PROCID; while :; do sleep 0.05; done'`))
	id := c.submit(job)[0]
	c.waitForFile("prepared")
	c.rowel("scancel", "--full", "--signal=TERM", id.String())
	c.waitForFile("signalled")
	c.agents[1].kill()
	c.agents[1].start()
	writeFile(t, c.dir, "restarted", "", 0o644)
	for _, rank := range []string{"0", "1"} {
		c.waitForFile("up-" + rank)
		if parent, _ := os.ReadFile(filepath.Join(c.dir, "parent-"+rank)); strings.Contains(string(parent), "\x00contain\x00") {
			t.Errorf("task %s of a later step was started by %q", rank, parent)
		}
	}
	c.rowel("suspend", id.String())
	c.rowel("resume", id.String())
	c.rowel("scancel", "--signal=USR1", id.String())
	c.awaitFile("usr1", "n1", 1)
	c.awaitFile("usr1", "n2", 1)
	c.rowel("cancel", id.String())
	c.awaitFile("term", "n1", 1)
	c.awaitFile("term", "n2", 1)
	c.finish(id, hangTimeout)
	eventually(t, hangTimeout, "no container process is left", func() bool { return len(c.containerProcesses()) == 0 })

	script := writeFile(t, c.dir, "script", "#!/bin/sh\ntrap 'exit 0' USR1; touch /w/batch; while :; do sleep 0.05; done\n", 0o644)
	c.rowel("submit", "--container-image", image, "--container-mounts", c.dir+":/w,/tmp", "--container-save=saved.sqsh", script)
	c.waitForFile("batch")
	c.rowel("scancel", "--batch", "--signal=USR1", (id + 1).String())
	if ended := c.finish(id+1, hangTimeout); ended.State != core.JobCompleted {
		t.Errorf("the script in a container ended %s: %s", ended.State, ended.Message)
	}
	c.wantLines("run -N1 --container-image ./saved.sqsh cat /etc/marker", "original")
	c.wantLines("sinfo -h -t drain -o %N", "")
}
