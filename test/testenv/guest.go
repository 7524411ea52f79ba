package testenv

import (
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// RunInGuest runs a script with set -e in a QEMU guest, and returns its output and errors together. The guest must start
// a shell for each connection to its port 23: unlike ssh, that costs little under emulation.
func RunInGuest(host, script string, timeout time.Duration) (string, error) {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(host, "23"), 5*time.Second)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(timeout)) // fails only on a closed connection
	if _, err := fmt.Fprintf(conn, "(set -e\n%s\n) 2>&1 </dev/null; echo \"exit $?\"; exit\n", script); err != nil {
		return "", err
	}
	text, err := io.ReadAll(conn)
	out, succeeded := strings.CutSuffix(string(text), "exit 0\n")
	if err == nil && !succeeded {
		err = fmt.Errorf("in the guest: %.200s\n%s", script, out)
	}
	return out, err
}
