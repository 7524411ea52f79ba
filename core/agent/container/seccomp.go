package container

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// ownershipFilter returns a seccomp filter under which changing an owner or an identity succeeds without effect. A
// container has only one user, and root's programs, such as tar and apt, would fail.
func ownershipFilter() []unix.SockFilter {
	calls := []uint32{
		unix.SYS_FCHOWN, unix.SYS_FCHOWNAT, unix.SYS_SETUID, unix.SYS_SETGID, unix.SYS_SETREUID, unix.SYS_SETREGID,
		unix.SYS_SETRESUID, unix.SYS_SETRESGID, unix.SYS_SETGROUPS,
	}
	var architecture uint32
	switch runtime.GOARCH { // the numbers are chown and lchown, which the others lack
	case "amd64":
		architecture, calls = unix.AUDIT_ARCH_X86_64, append(calls, 92, 94)
	case "ppc64le":
		architecture, calls = unix.AUDIT_ARCH_PPC64LE, append(calls, 181, 16)
	case "arm64":
		architecture = unix.AUDIT_ARCH_AARCH64
	case "riscv64":
		architecture = unix.AUDIT_ARCH_RISCV64
	default:
		return nil
	}
	const load, equal = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	const numberOffset, architectureOffset = 0, 4
	filter := []unix.SockFilter{
		{Code: load, K: architectureOffset},
		{Code: equal, K: architecture, Jf: uint8(len(calls) + 1)},
		{Code: load, K: numberOffset},
	}
	for i, call := range calls {
		filter = append(filter, unix.SockFilter{Code: equal, K: call, Jt: uint8(len(calls) - i)})
	}
	return append(filter,
		unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO}) // with errno 0
}
