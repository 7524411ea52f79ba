package procfs

import (
	"bufio"
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestWalkFindsTheSameDescendantsAsAScan(t *testing.T) {
	if !hasChildrenFiles() {
		testenv.Missing(t, "a kernel with /proc/PID/task/TID/children")
	}
	shell := exec.Command("sh", "-c", "sleep 600 & (sleep 600 & echo started; wait) & wait")
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := shell.StdoutPipe()
	if err == nil {
		err = shell.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait()
	})
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	pids := func(stats []Stat) (pids []int) {
		for _, stat := range stats {
			pids = append(pids, stat.PID)
		}
		slices.Sort(pids)
		return pids
	}
	walked, stable := walkChildren(shell.Process.Pid)
	if got, want := pids(walked), pids(scanDescendants(shell.Process.Pid)); !stable || len(want) != 3 || !slices.Equal(got, want) {
		t.Errorf("the walk found %v (stable: %t) and the scan %v, want the same three processes", got, stable, want)
	}
}
