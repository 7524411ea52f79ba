//go:build compat

package compat

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestX11WithAnOlderAgentWarnsAndRuns(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		if release.Name == "0.4.0" { // the last without X11
			testX11Warning(t, release)
		}
	})
}

func testX11Warning(t *testing.T, release testenv.Version) {
	display, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer display.Close()
	c := newCluster(t, testenv.Binary(t), logStores[0])
	c.start("controller")
	c.binary = release.Binary(t)
	c.start("agent")
	c.binary = testenv.Binary(t)
	c.await("n1", "nodes")
	srun := c.command(t.Context(), "srun", "--x11", "echo", "ran")
	srun.Env = append(srun.Env, fmt.Sprint("DISPLAY=127.0.0.1:", display.Addr().(*net.TCPAddr).Port-6000))
	out, err := srun.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "X11 is not forwarded to node n1") || !strings.Contains(string(out), "ran\n") {
		t.Errorf("srun --x11: %v\n%s", err, out)
	}
}
