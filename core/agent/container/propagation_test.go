package container

import (
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

// An automounter mounts in the node's namespace. Where that mount does not arrive, the kernel asks again, and gives up
// with ELOOP.
func TestLaterMountsOfTheNodeReachAContainer(t *testing.T) {
	testenv.Root(t, "mount in a private namespace")
	for _, name := range []string{"crun", "runc"} {
		t.Run(name, func(t *testing.T) {
			testenv.Program(t, name, name)
			j := newTestJob(t, nil)
			j.enterMountNamespace()
			j.useRuntime(name)
			j.mountShared(j.dir + "/auto")

			for flags, want := range map[string]string{"": "file", ":ro": "file", ":rslave": "file", ":rprivate": ""} {
				_, finish := j.background("_IMAGE=image.sqsh _MOUNTS=./auto:/auto"+flags, "echo up; cat; ls /auto/project; echo end")
				must(t, os.MkdirAll(j.dir+"/auto/project", 0o755))
				must(t, unix.Mount("tmpfs", j.dir+"/auto/project", "tmpfs", 0, ""))
				put(t, j.dir+"/auto/project/file", "")
				if got := finish(); got != oneLine([]byte(want+" end <nil>")) {
					t.Errorf("flags %q: the container printed %q, want the listing %q", flags, got, want)
				}
				must(t, unix.Unmount(j.dir+"/auto/project", unix.MNT_DETACH))
			}
		})
	}
}

// enterMountNamespace gives the test's goroutine, and the tasks that it starts, mounts that reach nothing else.
func (j *testJob) enterMountNamespace() {
	runtime.LockOSThread() // for good, so that the thread and its namespace end with the test
	must(j.T, unix.Unshare(unix.CLONE_NEWNS))
	must(j.T, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
}

// useRuntime hides the other OCI runtime. It requires enterMountNamespace.
func (j *testJob) useRuntime(name string) {
	other := "crun"
	if name == "crun" {
		other = "runc"
		must(j.T, unix.Mount("tmpfs", "/sys/fs/cgroup", "tmpfs", 0, "")) // see findRuntime
	}
	for path := findProgram(other); path != ""; path = findProgram(other) {
		must(j.T, unix.Mount(os.DevNull, path, "", unix.MS_BIND, ""))
	}
}

// mountShared makes a directory a shared mount, as an autofs directory is. It requires enterMountNamespace.
func (j *testJob) mountShared(dir string) {
	must(j.T, os.Mkdir(dir, 0o755))
	must(j.T, unix.Mount("tmpfs", dir, "tmpfs", 0, ""))
	j.Cleanup(func() { must(j.T, unix.Unmount(dir, unix.MNT_DETACH)) })
	must(j.T, unix.Mount("", dir, "", unix.MS_SHARED, ""))
}
