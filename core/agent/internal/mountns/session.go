package mountns

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
)

var errSharedNamespace = errors.New("the job has private mounts, but this session has no mount namespace of its own: " +
	"the administrator must add pam_namespace to sshd's PAM stack; see docs/ssh.md")

// ShareWith gives an sshd process the job's mounts. No process can move another into a namespace, so pam_namespace must
// have given it a new one, into which they are copied. This requires Linux 5.2.
func (n *Namespace) ShareWith(pid int) error {
	if n == nil {
		return nil
	}
	theirs, err := os.Open(namespaceOf(pid))
	if err != nil {
		return err
	}
	defer theirs.Close()
	if info, err := theirs.Stat(); err != nil || hasOtherMembers(info, pid) {
		return errors.Join(err, errSharedNamespace)
	}
	return n.Do(func() error {
		var trees []*os.File
		defer func() { closeAll(trees) }()
		for _, target := range n.targets {
			fd, err := unix.OpenTree(unix.AT_FDCWD, target, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|unix.AT_RECURSIVE)
			if err != nil {
				return &os.PathError{Op: "open_tree", Path: target, Err: err}
			}
			trees = append(trees, os.NewFile(uintptr(fd), target))
		}
		if err := enter(theirs); err != nil {
			return err
		}
		if err := stopPropagation(); err != nil {
			return err
		}
		for _, tree := range trees {
			if err := unix.MoveMount(int(tree.Fd()), "", unix.AT_FDCWD, tree.Name(), unix.MOVE_MOUNT_F_EMPTY_PATH); err != nil {
				return &os.PathError{Op: "move_mount", Path: tree.Name(), Err: err}
			}
		}
		return nil
	})
}

func namespaceOf(pid int) string { return fmt.Sprintf("/proc/%d/ns/mnt", pid) }

// hasOtherMembers reports whether a namespace has processes besides one and its children, such as the listening sshd.
// The job's mounts would hide their directories.
func hasOtherMembers(namespace os.FileInfo, pid int) bool {
	for _, process := range procfs.Living() {
		if process.PID == pid || process.Parent == pid {
			continue
		}
		if info, err := os.Stat(namespaceOf(process.PID)); err == nil && os.SameFile(info, namespace) {
			return true
		}
	}
	return false
}
