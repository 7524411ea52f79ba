package procfs

import "golang.org/x/sys/unix"

// ownCalls returns the calls on files that only some architectures have.
func ownCalls() map[uintptr]callShape {
	return map[uintptr]callShape{unix.SYS_FSTATAT: onDirectoryAndPath, unix.SYS_RENAMEAT: onDirectoryAndPath}
}
