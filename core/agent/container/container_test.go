package container

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestMain stands in for "rowel contain" when the test runs itself with an image.
func TestMain(m *testing.M) {
	if containerenv.Read(os.Environ()).Asked() {
		fmt.Fprintln(os.Stderr, Exec(os.Args[1:], os.Environ(), false))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o755))
}

// shellImage makes a root with the node's sh, cat and id. It has no mount points.
func shellImage(t *testing.T, root string) {
	t.Helper()
	for _, program := range []string{"/bin/sh", "/bin/cat", "/usr/bin/id"} {
		libraries, _ := exec.Command("ldd", program).Output() // fails for a static program
		for _, file := range append(strings.Fields(string(libraries)), program) {
			if content, err := os.ReadFile(file); err == nil && filepath.IsAbs(file) {
				put(t, root+file, string(content))
			}
		}
	}
	put(t, root+"/etc/ld.so.cache", "")
	for _, file := range []string{"/opt/lib/other", "/opt/gbm/b", "/etc/ld.so.conf.d/libc.conf", "/run/utmp"} {
		put(t, root+file, "")
	}
	must(t, os.Symlink("/opt/lib", root+"/drivers"))
	must(t, os.Symlink("../run/resolve/stub.conf", root+"/etc/resolv.conf"))
}

const pretendCDI = `{"cdiVersion": "0.5.0", "kind": "nvidia.com/gpu",
  "devices": [
    {"name": "0", "containerEdits": {"env": ["GPU0=yes"]}},
    {"name": "1", "containerEdits": {"env": ["GPU1=yes"], "deviceNodes": [{"path": "/dev/null"}]}}],
  "containerEdits": {
    "mounts": [{"hostPath": "DIR/libcuda", "containerPath": "/drivers/libcuda", "options": ["ro", "nosuid", "bind"]}],
    "hooks": [{"hookName": "createContainer", "path": "DIR/hook", "args": ["hook", "--link", "a::/opt/gbm/b"]}]}}`

// pretendHook finds the root as NVIDIA's hooks do, needs the same privileges, and writes to the same places.
const pretendHook = `#!/bin/sh
set -e
PATH=/usr/bin:/bin
bundle=$(tr -d '\n' | sed 's/.*"bundle": *"\([^"]*\)".*/\1/')
root=$(sed 's/.*"root":{"path":"\([^"]*\)".*/\1/' "$bundle/config.json")
unshare --mount --pid --net --fork sh -c 'cd "$0" && PATH=/usr/sbin:/sbin pivot_root . .' "$root"
touch "$root/etc/ld.so.conf.d/$$.conf" "$root/run/$$"
ln -sf a "$root/opt/gbm/b"
echo hooked >"$root/etc/cache.$$"
mv "$root/etc/cache.$$" "$root/etc/ld.so.cache"
`

func TestContainerHasResolverUserDriverAndPMI(t *testing.T) {
	runtime, err := findRuntime()
	if err != nil {
		testenv.Missing(t, "an OCI runtime on PATH (Debian package crun or runc)")
	}
	dir := t.TempDir()
	shellImage(t, dir+"/root")
	must(t, exec.Command("tar", "-C", dir+"/root", "-cf", dir+"/root.tar", ".").Run())
	put(t, dir+"/cdi/nvidia.json", strings.ReplaceAll(pretendCDI, "DIR", dir))
	put(t, dir+"/hook", pretendHook)
	put(t, dir+"/libcuda", "driver\n")
	put(t, dir+"/pmi", "pmi\n")
	self, err := os.ReadFile("/proc/self/exe")
	must(t, err)
	put(t, dir+"/contain", string(self))
	must(t, os.Mkdir(dir+"/tmp", 0o700))
	var user *syscall.Credential
	if os.Getuid() == 0 { // the image is then not the user's
		user = &syscall.Credential{Uid: 65534, Gid: 65534}
		must(t, os.Chown(dir+"/tmp", 65534, 65534))
		must(t, exec.Command("chmod", "a+rx", dir, filepath.Dir(dir)).Run())
	}
	resolver, _ := os.ReadFile("/etc/resolv.conf")
	hosts, err := os.ReadFile("/etc/hosts")
	must(t, err)
	want := "named\ngpus /yes\ndriver\nhooked\npmi\n" + string(hosts) + string(resolver)

	var tasks errgroup.Group
	for _, image := range []string{"root", "root.tar", "root.tar", "root.tar"} {
		pmi, err := os.Open(dir + "/pmi")
		must(t, err)
		defer pmi.Close()
		task := exec.Command(dir+"/contain", "/bin/sh", "-c", `id -un >/dev/null && id -gn >/dev/null && echo named
			echo "gpus $GPU0/$GPU1"; cat /drivers/libcuda /opt/lib/other /etc/ld.so.cache - /etc/hosts <&3
			cat /etc/resolv.conf; test -d "$JOB_TMP"`)
		task.Env = []string{
			Image + "=" + dir + "/" + image, cdiDirs + "=" + dir + "/cdi", "SLURM_TMPDIR=" + dir + "/tmp",
			"JOB_TMP=" + dir + "/tmp", "PATH=" + filepath.Dir(runtime) + ":/usr/bin:/bin", "PMI_FD=3", "PMIX_RANK=0",
			"SLURM_JOB_GPUS=0,1", "SLURM_STEP_ID=0", "SLURM_STEP_GPUS=1", "CUDA_VISIBLE_DEVICES=0",
		}
		var stderr bytes.Buffer
		task.Dir, task.ExtraFiles, task.Stderr = dir, []*os.File{pmi}, &stderr
		task.SysProcAttr = &syscall.SysProcAttr{Credential: user}
		tasks.Go(func() error {
			if got, err := task.Output(); err != nil || string(got) != want {
				return fmt.Errorf("%s: %v; output %q, want %q\n%s", image, err, got, want, &stderr)
			}
			return nil
		})
	}
	must(t, tasks.Wait())
	if copies, _ := filepath.Glob(dir + "/tmp/.*/rootfs/bin/sh"); len(copies) != 1 {
		t.Errorf("the archive was unpacked to %v, want one copy", copies)
	}
	if _, err := os.Lstat(dir + "/root/proc"); err == nil {
		t.Error("the directory image was written to")
	}
}

// crun requires cgroup v2.
func TestContainerUnderCrun(t *testing.T) {
	testenv.Root(t, "mount cgroup v2 in a private mount namespace")
	testenv.Program(t, "crun", "crun")
	const script = `mount -nt tmpfs none /sys/fs/cgroup && mount -nt cgroup2 none /sys/fs/cgroup && exec "$0" -test.run="TestContainerHas|TestMounts"`
	// A new cgroup namespace keeps the mount from changing the options of the machine's hierarchy.
	if output, err := exec.Command("unshare", "--mount", "--cgroup", "sh", "-c", script, os.Args[0]).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

func TestGPUNames(t *testing.T) {
	for environment, want := range map[string]string{
		"SLURM_JOB_GPUS=2,3 V=0,1":                              "2 3",
		"SLURM_JOB_GPUS=2,3 SLURM_STEP_ID=0 V=NoDevFiles":       "",
		"SLURM_STEP_GPUS=4 SLURM_STEP_ID=0 V=MIG-4e1f,GPU-77ab": "MIG-4e1f GPU-77ab",
		"V=0": "",
	} {
		if got := gpuNames(variablesOf(strings.Fields(environment)), "V"); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %q, want %s", environment, got, want)
		}
	}
}

func TestUserReplacesTheImagesEntries(t *testing.T) {
	root := t.TempDir()
	put(t, root+"/etc/passwd", "ubuntu:x:1000:1000::/:/bin/sh\nann:x:5:5::/:/bin/sh\nbin:x:2:2::/:/bin/sh")
	got, err := identityFile{"/etc/passwd", "root:x:0:0", "ann:x:1000:100"}.merge(root)
	if want := "root:x:0:0\nbin:x:2:2::/:/bin/sh\nann:x:1000:100\n"; err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
