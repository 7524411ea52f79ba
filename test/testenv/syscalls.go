package testenv

import (
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// OldKernel runs a top-level test's body in two new processes, in which every system call added after Linux 5.0 fails:
// with ENOSYS as on an old kernel, and with EPERM as under a container's filter. Their children inherit that.
func OldKernel(t *testing.T, body func(*testing.T)) {
	const variable = "ROWEL_TEST_SYSCALL_ERRNO"
	if errno, err := strconv.Atoi(os.Getenv(variable)); err == nil {
		failNewSyscalls(t, uint32(errno))
		body(t)
		return
	}
	for _, errno := range []unix.Errno{unix.ENOSYS, unix.EPERM} {
		child := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
		child.Env = append(os.Environ(), variable+"="+strconv.Itoa(int(errno)))
		if output, err := child.CombinedOutput(); err != nil {
			t.Errorf("with %v: %v\n%s", errno, err, output)
		}
	}
}

func failNewSyscalls(t *testing.T, errno uint32) {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the call's number
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_CLONE3, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)}, // else glibc starts no thread
		{Code: unix.BPF_JMP | unix.BPF_JGE, K: unix.SYS_PIDFD_SEND_SIGNAL, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | errno},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, failure := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC,
		uintptr(unsafe.Pointer(&program)))
	if _, err := unix.PidfdOpen(os.Getpid(), 0); err != unix.Errno(errno) {
		t.Fatalf("the filter is not in force: %v", failure)
	}
}
