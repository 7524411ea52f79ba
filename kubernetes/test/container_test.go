package test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/rowelhq/rowel/test/network"
	"github.com/rowelhq/rowel/test/testenv"
)

// program is the rowel under test, built once; machineCode is the cache of a
// controller that has compiled the embedded policy.
var program, machineCode string

func TestMain(m *testing.M) {
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "rowel-pods-")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		program, machineCode = filepath.Join(dir, "rowel"), filepath.Join(dir, "first", "cache")
		built, err := testenv.BuildBinary()
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		for _, step := range [][]string{
			{"cp", built, program}, // the containers link to it, which needs the same file system
			{program, "dev", "--port", "0", "--data", filepath.Join(dir, "first"), "--wasm", "--", "true"},
		} {
			if out, err := exec.Command(step[0], step[1:]...).CombinedOutput(); err != nil {
				fmt.Fprintf(os.Stderr, "%s: %v\n%s", strings.Join(step, " "), err, out)
				return 1
			}
		}
		return m.Run()
	}())
}

// enter makes a container of a directory: its own mounts, host name and processes, a root that
// cannot be written to, and one user. $1 is the root, $2 the host name, $3 the user; then come
// pairs of what to mount and where, "--", and the command.
const enter = `set -e
root=$1; hostname "$2"; user=$3; shift 3
mount --make-rprivate /
mount --bind "$root" "$root"
while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --rbind "$1" "$root$2"; shift 2; done
shift
mkdir -p "$root/proc"; mount -t proc proc "$root/proc"
mount -o remount,bind,ro "$root"
exec chroot --userspec="$user" "$root" "$@"`

// container is one process tree as a pod's spec describes it.
type container struct {
	root     string
	mounts   []string // pairs
	name     string
	user     string
	args     []string
	env      []string
	host     *network.Host
	log      *buffer
	process  *exec.Cmd
	finished chan struct{}
}

// newContainer lays out the first container of a pod. volumes are directories by the name of
// the pod's volume; dir is where its root is made.
func newContainer(t testing.TB, dir string, host *network.Host, name string, pod *corev1.PodSpec, volumes map[string]string, resolver string) *container {
	t.Helper()
	spec := pod.Containers[0]
	root, err := os.MkdirTemp(dir, "root-")
	if err != nil {
		t.Fatal(err)
	}
	c := &container{root: root, name: name, user: "0:0", host: host, log: &buffer{}}
	if pod.SecurityContext != nil && pod.SecurityContext.RunAsUser != nil {
		c.user = fmt.Sprintf("%d:%d", *pod.SecurityContext.RunAsUser, *pod.SecurityContext.RunAsGroup)
	}
	if err := os.Chmod(root, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"etc", "dev", "tmp"} {
		if err := os.MkdirAll(filepath.Join(c.root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	put(t, filepath.Join(c.root, "etc/resolv.conf"), []byte(resolver))
	// An image of its own would need a program that is linked for it: these have this machine's libraries.
	for _, dir := range []string{"/dev", "/sys", "/usr", "/bin", "/lib", "/lib64"} {
		c.mounts = append(c.mounts, dir, dir)
	}
	put(t, filepath.Join(c.root, "etc/passwd"), []byte("root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n"))
	put(t, filepath.Join(c.root, "etc/group"), []byte("root:x:0:\nnobody:x:65534:\n"))
	c.args = append([]string{"/rowel"}, spec.Args...)
	if err := os.Link(program, filepath.Join(c.root, "rowel")); err != nil {
		t.Fatal(err)
	}
	for _, mount := range spec.VolumeMounts {
		from := volumes[mount.Name]
		if from == "" {
			t.Fatalf("nothing is known of volume %s of %s", mount.Name, name)
		}
		if mount.SubPath != "" {
			text, err := os.ReadFile(filepath.Join(from, mount.SubPath))
			if err != nil {
				t.Fatal(err)
			}
			put(t, filepath.Join(c.root, mount.MountPath), text)
			continue
		}
		c.mounts = append(c.mounts, from, mount.MountPath)
	}
	for _, variable := range spec.Env {
		value := variable.Value
		if variable.ValueFrom != nil {
			value = map[string]string{"metadata.name": name, "metadata.namespace": "rowel", "spec.nodeName": name}[variable.ValueFrom.FieldRef.FieldPath]
		}
		c.env = append(c.env, variable.Name+"="+value)
	}
	return c
}

func put(t testing.TB, path string, text []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

// start runs the container on its machine.
func (c *container) start() error {
	args := append([]string{"-c", enter, "sh", c.root, c.name, c.user}, c.mounts...)
	command := exec.Command("/bin/sh", append(append(args, "--"), c.args...)...)
	command.Env = append([]string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/tmp"}, c.env...)
	command.Stdout, command.Stderr = c.log, c.log
	command.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS | syscall.CLONE_NEWPID}
	if err := c.host.Run(command.Start); err != nil {
		return fmt.Errorf("start %s: %w", c.name, err)
	}
	finished := make(chan struct{})
	c.process, c.finished = command, finished
	go func() {
		_ = command.Wait() // its code is in ProcessState
		close(finished)
	}()
	return nil
}

// buffer keeps what a container prints.
type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer // guarded by mu
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
