package procfs

import "golang.org/x/sys/unix"

// ownCalls returns the calls on files that only some architectures have.
func ownCalls() map[uintptr]callShape {
	return map[uintptr]callShape{
		unix.SYS_NEWFSTATAT: onDirectoryAndPath, unix.SYS_RENAMEAT: onDirectoryAndPath, unix.SYS_DUP2: closesFiles,
		unix.SYS_OPEN: onPath, unix.SYS_CREAT: onPath, unix.SYS_STAT: onPath, unix.SYS_LSTAT: onPath, unix.SYS_ACCESS: onPath,
		unix.SYS_MKDIR: onPath, unix.SYS_RMDIR: onPath, unix.SYS_UNLINK: onPath, unix.SYS_RENAME: onPath, unix.SYS_READLINK: onPath,
	}
}
