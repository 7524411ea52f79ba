package cgroup

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// instruction is the kernel's struct bpf_insn.
type instruction struct {
	code, registers uint8
	offset          int16
	value           int32
}

// registers packs the two bit fields of an instruction, whose order is the machine's.
func registers(destination, source uint8) uint8 {
	if binary.NativeEndian.Uint16([]byte{0, 1}) == 1 {
		return destination<<4 | source
	}
	return source<<4 | destination
}

// deviceFilter returns an eBPF program that denies all access to these character devices, and allows any other.
func deviceFilter(denied []device) []instruction {
	const result, request, kind, major, minor = 0, 1, 2, 3, 4 // registers
	load := func(register uint8, offset int16) instruction {  // a field of struct bpf_cgroup_dev_ctx
		return instruction{unix.BPF_LDX | unix.BPF_MEM | unix.BPF_W, registers(register, request), offset, 0}
	}
	compute := func(operation, register uint8, value int32) instruction {
		return instruction{unix.BPF_ALU64 | operation, registers(register, 0), 0, value}
	}
	skip := func(count int16, register, comparison uint8, value int32) instruction {
		return instruction{unix.BPF_JMP | comparison, registers(register, 0), count, value}
	}
	deny, allow := compute(unix.BPF_MOV, result, 0), compute(unix.BPF_MOV, result, 1)
	exit := instruction{code: unix.BPF_JMP | unix.BPF_EXIT}

	program := []instruction{
		load(kind, 0), load(major, 4), load(minor, 8),
		compute(unix.BPF_AND, kind, 0xffff), // the upper half is the type of access
		skip(2, kind, unix.BPF_JEQ, unix.BPF_DEVCG_DEV_CHAR), allow, exit,
	}
	for _, d := range denied {
		program = append(program, skip(3, major, unix.BPF_JNE, d.major), skip(2, minor, unix.BPF_JNE, d.minor), deny, exit)
	}
	return append(program, allow, exit)
}

// attachFilter adds a device filter to those of a version 2 cgroup, until the cgroup is removed.
func attachFilter(dir string, program []instruction) error {
	group, err := unix.Open(dir, unix.O_DIRECTORY|unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", dir, err)
	}
	defer unix.Close(group)
	var pinner runtime.Pinner
	defer pinner.Unpin()
	address := func(p unsafe.Pointer) uint64 {
		pinner.Pin(p)
		return uint64(uintptr(p))
	}
	loaded, err := bpf(unix.BPF_PROG_LOAD, &struct {
		kind, length     uint32
		program, license uint64
	}{
		unix.BPF_PROG_TYPE_CGROUP_DEVICE, uint32(len(program)),
		address(unsafe.Pointer(&program[0])), address(unsafe.Pointer(new(byte))), // only helper calls need a license
	})
	if err != nil {
		return fmt.Errorf("load the eBPF device filter: %w", err)
	}
	defer unix.Close(loaded)
	if _, err := bpf(unix.BPF_PROG_ATTACH, &struct{ target, program, kind, flags uint32 }{
		uint32(group), uint32(loaded), unix.BPF_CGROUP_DEVICE, unix.BPF_F_ALLOW_MULTI,
	}); err != nil {
		return fmt.Errorf("attach the eBPF device filter to %s: %w", dir, err)
	}
	return nil
}

// bpf is the system call, with the start of union bpf_attr. A signal interrupts the verifier with EAGAIN.
func bpf[A any](command uintptr, attributes *A) (int, error) {
	const maxAttempts = 100
	for attempt := 1; ; attempt++ {
		result, _, errno := unix.Syscall(unix.SYS_BPF, command, uintptr(unsafe.Pointer(attributes)), unsafe.Sizeof(*attributes))
		if errno == 0 {
			return int(result), nil
		}
		if errno != unix.EAGAIN || attempt == maxAttempts {
			return 0, errno
		}
	}
}
