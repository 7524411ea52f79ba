package container

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/test/testenv"
)

// testJob stands in for a job on one node. Its directory has a root with busybox, and image.sqsh.
type testJob struct {
	*testing.T
	dir, tmp string
	steps    int
}

func newTestJob(t *testing.T, files map[string]string) *testJob {
	t.Helper()
	if _, err := findRuntime(); err != nil {
		testenv.Missing(t, "an OCI runtime on PATH (Debian package crun or runc)")
	}
	testenv.Program(t, "mksquashfs", "squashfs-tools")
	testenv.Program(t, "squashfuse", "squashfuse")
	busybox, err := os.ReadFile(testenv.Program(t, "busybox", "busybox-static"))
	must(t, err)
	if device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0); err != nil || device.Close() != nil {
		testenv.Missing(t, "access to /dev/fuse")
	}
	t.Parallel()
	j := &testJob{T: t, dir: t.TempDir()}
	j.begin()
	put(t, j.dir+"/root/bin/busybox", string(busybox))
	for applet := range strings.FieldsSeq("sh cat chown id ls readlink rm mkdir sleep touch") {
		must(t, os.Symlink("busybox", j.dir+"/root/bin/"+applet))
	}
	put(t, j.dir+"/root/etc/marker", "original\n")
	for name, text := range files {
		put(t, j.dir+"/root"+name, text)
	}
	j.squash("image.sqsh", "-all-root", "-comp", "lz4")
	t.Cleanup(j.end)
	return j
}

func (j *testJob) squash(name string, options ...string) {
	j.Helper()
	words := append([]string{j.dir + "/root", j.dir + "/" + name, "-noappend", "-processors", "1"}, options...)
	if output, err := exec.Command("mksquashfs", words...).CombinedOutput(); err != nil {
		j.Fatalf("mksquashfs: %v\n%s", err, output)
	}
}

func (j *testJob) configure(change func(*containerenv.Settings)) {
	settings := containerenv.DefaultSettings()
	change(&settings)
	text, err := json.Marshal(settings)
	must(j.T, err)
	put(j.T, containerenv.SettingsFile(j.dir), string(text))
}

func (j *testJob) begin() {
	var err error
	j.tmp, err = os.MkdirTemp(j.dir, "tmp")
	must(j.T, err)
}

// processes returns the job's processes whose command names start with a text.
func (j *testJob) processes(name string) (found []procfs.Stat) {
	for _, p := range procfs.Living() {
		command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", p.PID))
		if strings.HasPrefix(string(command), name) && procfs.HasVariable(p.PID, map[string]bool{j.record(): true}) {
			found = append(found, p)
		}
	}
	return found
}

func (j *testJob) record() string { return "ROWEL_JOB_RECORD=" + j.dir + "/jobs/1.1" }

// end terminates the job's processes as the shim does.
func (j *testJob) end() {
	for _, p := range j.processes("") {
		procfs.Signal(p, syscall.SIGTERM)
	}
	j.awaitNothingLeft()
}

func (j *testJob) awaitNothingLeft() {
	j.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(10 * time.Millisecond) {
		dirs, _ := filepath.Glob(containerlink.Dir(j.tmp) + "/keeper-*")
		if left := j.processes(""); len(left)+len(dirs) == 0 {
			return
		} else if time.Now().After(deadline) {
			j.Fatalf("left behind: processes %v, directories %v", left, dirs)
		}
	}
}

// task returns the task of a new step. In its variables, "_" stands for ROWEL_CONTAINER_.
func (j *testJob) task(variables, script string) *exec.Cmd {
	j.steps++
	task := exec.Command(os.Args[0], "sh", "-c", script)
	task.Path, task.Dir = "/proc/self/exe", j.dir
	task.Env = []string{"PATH=/usr/bin:/bin", j.record(), "SLURM_TMPDIR=" + j.tmp, fmt.Sprint("SLURM_STEP_ID=", j.steps)}
	for variable := range strings.FieldsSeq(variables) {
		if strings.HasPrefix(variable, "_") {
			variable = "ROWEL_CONTAINER" + variable
		}
		task.Env = append(task.Env, variable)
	}
	return task
}

// want runs a task, and compares its output and exit code as words. "…" stands for any text.
func (j *testJob) want(variables, script, want string) {
	j.Helper()
	output, err := j.task(variables, script).CombinedOutput()
	if err != nil {
		output = fmt.Appendf(output, " [%v]", err)
	}
	got := oneLine(output)
	rest, matches := got, true
	for i, part := range strings.Split(want, "…") {
		at := strings.Index(rest, part)
		if matches = at == 0 || at > 0 && i > 0; !matches {
			break
		}
		rest = rest[at+len(part):]
	}
	if !matches || rest != "" && !strings.HasSuffix(want, "…") {
		j.Errorf("%s: %s:\n got %s\nwant %s", variables, script, got, want)
	}
}

// background starts a task whose script prints a line, and returns what closes its input and waits for it.
func (j *testJob) background(variables, script string) (task *exec.Cmd, finish func() string) {
	j.Helper()
	task = j.task(variables, script)
	task.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := task.StdinPipe()
	must(j.T, err)
	pipe, err := task.StdoutPipe()
	must(j.T, err)
	task.Stderr = task.Stdout
	must(j.T, task.Start())
	output := bufio.NewReader(pipe)
	if line, _ := output.ReadString('\n'); line != "up\n" {
		j.Fatalf("%s: %q", script, line)
	}
	return task, func() string {
		_ = input.Close()
		rest, _ := io.ReadAll(output)
		return oneLine(fmt.Append(rest, task.Wait()))
	}
}

func TestSquashfsIsMountedBelowAWritableLayer(t *testing.T) {
	j := newTestJob(t, nil)
	for _, compressor := range []string{"gzip", "lzo", "xz", "zstd"} { // without -all-root, one has another owner
		j.squash("other.sqsh", "-comp", compressor, "-noD", "-force-uid", fmt.Sprint(len(compressor)%4), "-force-gid", "0")
		j.want("_IMAGE=other.sqsh _ROOT=0", "echo changed >>/etc/marker; cat /etc/marker", "original changed")
	}
	j.want("_IMAGE=image.sqsh _ROOT=1", "id -u; chown 5:5 /etc/marker && rm -r /etc/marker /tmp/* /tmp/.rowel-containers/* 2>&-; ls /bin/sh",
		"0 /bin/sh")
	j.want("_IMAGE=image.sqsh _ROOT=0", "id -u; cat /etc/marker", fmt.Sprint(os.Getuid(), " original"))
	j.want("_IMAGE=image.sqsh _WRITABLE=0", "touch /x", "…Read-only file system [exit status 1]")
	j.want("_IMAGE=root", "touch /etc/x", "…Read-only file system [exit status 1]")
	j.want("_IMAGE=root _WRITABLE=1", "rm /etc/marker", "")
	j.want("_IMAGE=root", "cat /etc/marker; kill -SEGV $$", "original [signal: segmentation fault]")
	j.awaitNothingLeft()
}

func TestImageIsUnpackedOnceIfItCannotBeMounted(t *testing.T) {
	j := newTestJob(t, nil)
	put(t, j.dir+"/path/squashfuse_ll", "#!/bin/sh\necho no FUSE; exit 1")
	variables := "_IMAGE=image.sqsh PATH=" + j.dir + "/path:/bin"
	j.want(variables, "rm /etc/marker", "rowel: unpacking image …, because it cannot be mounted: squashfuse_ll failed: no FUSE")
	j.want(variables, "cat /etc/marker", "original")
	j.squash("lzma.sqsh", "-comp", "lzma", "-noD")
	j.want("_IMAGE=lzma.sqsh", "cat /etc/marker", "…original")
}

func TestEnrootsFiles(t *testing.T) {
	j := newTestJob(t, map[string]string{
		"/etc/environment": "PATH=/bin\nA=image\nB=image\nC=${A}\nPYTORCH_VERSION=2\n",
		"/etc/rc":          "mkdir -p /app\ncd \"/app\" && unset OLDPWD || exit 1\necho banner; cd /etc; export E=$B$A\n$FAIL\nexec \"$@\"\n",
		"/etc/fstab":       "${ENROOT_ROOTFS}/volume /volume none x-create=dir,bind,rw\n",
	})
	const image = "_IMAGE=image.sqsh A=job B=job _ENV=B,FAIL "
	j.want(image+"_WRITABLE=0", "touch /volume/x; echo $A $B $C $E; pwd", "image job job /app")
	j.want(image+"_ENTRYPOINT=1 _ROOT=0", "echo $E; pwd", "jobimage /etc")
	j.want(image+"_ENTRYPOINT=1 _ENTRYPOINT_LOG=1 _WORKDIR=/bin", "pwd", "banner /bin")
	j.want(image+"_ENTRYPOINT=1 FAIL=exit", "echo ran", "…--no-container-entrypoint banner [exit status 1]")
	j.want(image+"SLURM_JOB_ID=7 SLURM_STEP_NODELIST=n[2-3] SLURM_NTASKS=4 SLURM_STEP_NUM_TASKS=4 SLURM_STEP_NUM_NODES=2 "+
		"SLURM_PROCID=3 SLURM_LOCALID=1 RANK=9 PMIX_SECURITY_MODE=none,other",
		"echo $MASTER_ADDR $MASTER_PORT $WORLD_SIZE $RANK $LOCAL_RANK $OMP_NUM_THREADS $PMIX_MCA_psec", "n2 61007 4 3 1 1 none")
	j.want(image+"MASTER_PORT=29500", "echo $MASTER_PORT", "29500")
	j.awaitNothingLeft()
}

func TestVariablesOfSIFImage(t *testing.T) {
	j := newTestJob(t, map[string]string{
		"/.singularity.d/env/10-docker.sh": `export PATH=/opt/bin:$PATH A="${A:-"image"}"`,
		"/.singularity.d/env/90-own.sh":    "export B=$A-own",
		"/.singularity.d/runscript":        "#!/bin/sh\nexport C=ran; exec \"$@\"",
	})
	j.want("_IMAGE=image.sqsh A=job", "echo ${PATH%%:*} $A $B $C", "/opt/bin image image-own")
	j.want("_IMAGE=image.sqsh _ENTRYPOINT=1", "echo $B $C", "image-own ran")
}

func TestMountsAndNamespaces(t *testing.T) {
	j := newTestJob(t, nil)
	put(t, j.dir+"/data/file", "input\n")
	const image = "_IMAGE=image.sqsh "
	j.want(image+"_MOUNTS=./data:/ro:ro+rprivate,./data:/tmp,tmpfs:/etc:size=1m,./none:/none:nofail,umount:/sys",
		"cat /ro/file /tmp/file; ls /etc; test -e /sys/fs || touch /ro/x", "input input …Read-only file system [exit status 1]")
	j.want(image+"_MOUNTS=./none", "", "…source path does not exist: "+j.dir+"/none [exit status 1]")
	ipc, err := os.Readlink("/proc/self/ns/ipc")
	must(t, err)
	j.want(image+"_UNSHARE=net,ipc,uts", "ls /sys/class/net/lo/mtu /dev/shm; [ $(readlink /proc/self/ns/ipc) != '"+ipc+"' ]",
		"/sys/class/net/lo/mtu /dev/shm:")
	j.configure(func(s *containerenv.Settings) {
		s.RemapRoot, s.Writable, s.MountHome, s.RootHome, s.DropLocale = new(true), new(false), true, true, true
	})
	home := image + "LANG=de LC_ALL=C _ENV=LC_ALL HOME=" + j.dir + "/data "
	j.want(home, "echo $HOME $LANG $LC_ALL; cat ~/file; touch /x", "/root C input …Read-only file system [exit status 1]")
	j.want(home+"_HOME=0 _WRITABLE=1", "touch /x; ls /root/file", "…No such file or directory [exit status 1]")
}

func TestTasksOfAStepShareOneContainer(t *testing.T) {
	j := newTestJob(t, nil)
	const step = "_IMAGE=image.sqsh SLURM_STEP_ID=100 SLURM_GTIDS=0,1,2 _SAVE=saved.sqsh"
	j.want(step, "echo first >/etc/marker", "") // it ends before the others start
	task, finish := j.background(step, `trap 'echo usr1' USR1; echo up; read -r x; read -r x; echo second >>/etc/marker`)
	if n := len(j.processes("squashfuse")); n != 1 {
		t.Errorf("%d FUSE processes, want one", n)
	}
	must(t, syscall.Kill(-task.Process.Pid, syscall.SIGUSR1))
	if got := finish(); got != "usr1 <nil>" {
		t.Errorf("after a signal: %q", got)
	}
	j.want(step, "exit 3", "rowel: saved the container to "+j.dir+"/saved.sqsh [exit status 3]")
	if left := j.processes("squashfuse"); len(left) > 0 {
		t.Errorf("after the step: %v", left)
	}
	j.want("_IMAGE=saved.sqsh _SAVE=none/x.sqsh", "cat /etc/marker", "first second rowel: container not saved: …[exit status 1]")
}

func TestNamedContainer(t *testing.T) {
	j := newTestJob(t, nil)
	j.want("_NAME=a", "", `container "a" not found…`)
	j.want("_NAME=a:create _IMAGE=image.sqsh", "echo named >/etc/marker", "")
	j.want("_NAME=a:create _IMAGE=image.sqsh", "", `container "a" already exists…`)
	j.want("_NAME=a:exec", "", `container "a" is not running…`)
	j.want("_NAME=a _IMAGE=missing.sqsh _WRITABLE=0", "cat /etc/marker; touch /x", "named …Read-only file system…")
	_, finish := j.background("_NAME=a _MOUNTS=tmpfs:/running", "touch /running/file; echo up; read -r x; cat /etc/marker")
	j.want("_NAME=a:exec", "ls /running", "file")
	j.want("_NAME=a _MOUNTS=./root:/running", "ls /running", "rowel: ignoring --container-mounts…file")
	j.want("_NAME=a _UNSHARE=net", "", "…without its own net namespace…")
	j.want("_NAME=a:no_exec _MOUNTS=./root/etc:/running", "ls /running", "marker")
	for _, p := range slices.Concat(j.processes("squashfuse"), j.processes(containerlink.KeeperName)) {
		procfs.Signal(p, syscall.SIGUSR1)
		procfs.Signal(p, syscall.SIGTERM)
	}
	if got := finish(); got != "named <nil>" {
		t.Errorf("while the job ends: %q", got)
	}
	j.awaitNothingLeft()
}

func TestWorkingDirectoryMustExist(t *testing.T) {
	j := newTestJob(t, map[string]string{"/etc/rc": "mkdir -p /app\ncd \"/app\" && unset OLDPWD || exit 1\nmkdir /made\nexec \"$@\"\n"})
	put(t, j.dir+"/out/sub/file", "")
	must(t, os.Symlink("/results/sub", j.dir+"/root/link"))
	j.squash("image.sqsh", "-all-root")
	const mount = " _MOUNTS=./out:/results"
	for _, image := range []string{"_IMAGE=image.sqsh", "_IMAGE=image.sqsh _WRITABLE=0", "_IMAGE=root"} {
		for _, dir := range []string{"/resluts", "/results/new", "/etc/marker"} {
			j.want(image+mount+" _WORKDIR="+dir, "echo ran", "working directory "+dir+" …[exit status 1]")
		}
		j.want(image+mount+" _WORKDIR=/link", "ls", "file")
	}
	if _, err := os.Stat(j.dir + "/out/new"); err == nil {
		t.Error("a directory was created in the mount's source")
	}
	j.want("_IMAGE=image.sqsh _WORKDIR=/app", "pwd", "/app") // the image's own is created
	j.want("_IMAGE=image.sqsh _WORKDIR=/made _ENTRYPOINT=1", "pwd", "/made")

	_, finish := j.background("_IMAGE=image.sqsh _NAME=a", "echo up; read -r x")
	j.want("_NAME=a _WORKDIR=/later", "echo ran", "working directory /later …[exit status 1]")
	j.want("_NAME=a", "mkdir /later", "")
	j.want("_NAME=a _WORKDIR=/later", "pwd", "/later")
	finish()
}

func TestCorruptImageOrCancelLeavesNothing(t *testing.T) {
	j := newTestJob(t, nil)
	image, err := os.ReadFile(j.dir + "/image.sqsh")
	must(t, err)
	put(t, j.dir+"/corrupt.sqsh", string(image[:superblockBytes])+strings.Repeat("\xff", len(image)-superblockBytes))
	j.want("_IMAGE=corrupt.sqsh _NAME=a", "echo ran", "…the image is corrupt…[exit status 1]")
	must(t, os.Symlink("/etc/passwd", j.dir+"/root/etc/passwd"))
	j.squash("loop.sqsh", "-all-root", "-noD")
	j.want("_IMAGE=loop.sqsh", "echo ran", "container image …[exit status 1]")
	must(t, os.Remove(j.dir+"/root/etc/passwd"))
	j.squash("fifo.sqsh", "-all-root", "-noD", "-p", "etc/environment i 644 0 0 f")
	j.want("_IMAGE=fifo.sqsh", "echo ran", "…/etc/environment is not a regular file…")
	j.awaitNothingLeft()

	put(t, j.dir+"/path/squashfuse_ll", "#!/bin/sh\nexec sleep 600")
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		task := j.task("_IMAGE=image.sqsh _NAME=a PATH="+j.dir+"/path:/bin", "")
		must(t, task.Start())
		for deadline := time.Now().Add(2 * time.Minute); len(j.processes("sleep")) == 0 && time.Now().Before(deadline); {
			time.Sleep(10 * time.Millisecond)
		}
		must(t, task.Process.Signal(signal))
		if _ = task.Wait(); task.ProcessState.Sys().(syscall.WaitStatus).Signal() != signal {
			t.Errorf("after %v: %v", signal, task.ProcessState)
		}
		j.awaitNothingLeft()
	}
}

// The kernel refuses an overlay whose writable layer is on another overlay, as in a pod.
func TestLayerOnAnOverlay(t *testing.T) {
	testenv.Root(t, "mount an overlay in a private mount namespace")
	testenv.Program(t, fuseOverlay, fuseOverlay)
	if os.Getenv("ON_OVERLAY") != "" {
		j := newTestJob(t, nil)
		j.want("_IMAGE=image.sqsh _ROOT=0", "echo changed >>/etc/marker; cat /etc/marker; cat /proc/mounts", "original changed "+fuseOverlay+"…")
		return
	}
	const script = `mkdir l u w m && mount -nt overlay -o lowerdir=l,upperdir=u,workdir=w none m &&
		TMPDIR=$PWD/m ON_OVERLAY=1 exec "$0" -test.run=TestLayerOnAnOverlay`
	self, err := os.Executable()
	must(t, err)
	inner := exec.Command("unshare", "--mount", "sh", "-c", script, self)
	inner.Dir = t.TempDir()
	if output, err := inner.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
