package procfs

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"
)

// Wait is a process's name, and what its main thread is doing.
type Wait struct{ Name, State string }

// WaitOf returns "running", "stopped", or the kernel function in which a process sleeps. It returns false if the process
// is gone.
func WaitOf(pid int) (Wait, bool) {
	stat, err := Read(pid)
	if err != nil || !stat.Alive() {
		return Wait{}, false
	}
	read := func(file string) string {
		return string(bytes.TrimSpace(readInto(make([]byte, 128), "/proc/"+strconv.Itoa(pid)+"/"+file)))
	}
	wait := Wait{Name: read("comm")}
	switch stat.State {
	case 'R':
		wait.State = "running"
	case 'T', 't':
		wait.State = "stopped"
	default:
		function, _, _ := strings.Cut(read("wchan"), ".") // the compiler's suffix
		if function == "0" {                              // the kernel hides it
			function = ""
		}
		wait.State = cmp.Or(function, "sleeping")
	}
	return wait, true
}
