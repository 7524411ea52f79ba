package e2e

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// canShiftClock reports whether this machine's instructions are those of shiftedClock.
const canShiftClock = runtime.GOARCH == "amd64"

// shiftClock makes the wall clock of a running process jump: it is off by so much from now
// on. Linux gives no process a wall clock of its own, so a few instructions are put in front of
// the function that the kernel lends every process to read the time with (vdso(7)), in this
// process's copy of it.
func shiftClock(pid int, by time.Duration) error {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return err
	}
	defer func() { _ = syscall.Kill(pid, syscall.SIGCONT) }()
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer memory.Close()
	start, size, err := findVDSO(pid)
	if err != nil {
		return err
	}
	library := make([]byte, size)
	if _, err := memory.ReadAt(library, start); err != nil {
		return err
	}
	entry, err := findClock(library)
	if err != nil {
		return err
	}
	const room = 64 // at the end, behind everything that is in use
	ours := size - room
	if _, err := memory.WriteAt(shiftedClock(int32(by/time.Second)), start+ours); err != nil {
		return err
	}
	jump := binary.LittleEndian.AppendUint32([]byte{0xe9}, uint32(ours-entry-5)) // jmp ours
	_, err = memory.WriteAt(jump, start+entry)
	return err
}

// shiftedClock is clock_gettime for amd64, with seconds added to the wall clock.
func shiftedClock(seconds int32) []byte {
	code := []byte{
		0xb8, 228, 0, 0, 0, // mov eax, SYS_clock_gettime
		0x0f, 0x05, // syscall
		0x85, 0xff, // test edi, edi: is it CLOCK_REALTIME?
		0x75, 0x07, // jne out
		0x48, 0x81, 0x06, // add qword ptr [rsi], seconds
	}
	code = binary.LittleEndian.AppendUint32(code, uint32(seconds))
	return append(code, 0xc3) // out: ret
}

func findClock(library []byte) (offset int64, err error) {
	file, err := elf.NewFile(bytes.NewReader(library))
	if err != nil {
		return 0, err
	}
	symbols, err := file.DynamicSymbols()
	if err != nil {
		return 0, err
	}
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "__vdso_clock_gettime" })
	if i < 0 {
		return 0, fmt.Errorf("the vdso has no clock_gettime")
	}
	return int64(symbols[i].Value), nil
}

// findVDSO finds none in a process that is only about to run its program.
func findVDSO(pid int) (start, size int64, err error) {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return 0, 0, err
	}
	for line := range strings.Lines(string(maps)) {
		var end int64
		if strings.HasSuffix(line, "[vdso]\n") {
			_, err = fmt.Sscanf(line, "%x-%x", &start, &end)
			return start, end - start, err
		}
	}
	return 0, 0, fmt.Errorf("process %d has no vdso", pid)
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// brief rounds a time for people.
func brief(d time.Duration) string {
	if d < 100*time.Millisecond {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
