package localsock

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// ShimSpool returns the spool directory of the nearest shim among a process and its ancestors, or "". It ignores the
// processes of other users than root, who could otherwise direct a command under sudo to their own socket.
func ShimSpool(proc string, pid int) string {
	const maxDepth = 256
	for depth := 0; pid > 1 && depth < maxDepth; depth++ {
		dir := filepath.Join(proc, strconv.Itoa(pid))
		status, _ := os.ReadFile(filepath.Join(dir, "status")) // unreadable: no parent, so the loop ends
		line, _ := os.ReadFile(filepath.Join(dir, "cmdline"))
		words := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
		uid := statusNumber(status, "Uid")
		if len(words) >= 3 && words[0] == ShimName && (uid == 0 || uid == os.Geteuid()) {
			return words[len(words)-2]
		}
		pid = statusNumber(status, "PPid")
	}
	return ""
}

// statusNumber returns the first number of a line of /proc/PID/status, or -1.
func statusNumber(status []byte, key string) int {
	_, rest, _ := strings.Cut(string(status), "\n"+key+":")
	n := -1
	_, _ = fmt.Sscan(rest, &n)
	return n
}
