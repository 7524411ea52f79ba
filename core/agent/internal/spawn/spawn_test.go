package spawn

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// shell runs a script and returns its PID and output.
func shell(t *testing.T, c Command, script string) (pid int, output string) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Error(err)
		return 0, ""
	}
	defer r.Close()
	c.Path, c.Args, c.Files = "/bin/sh", []string{"sh", "-c", script}, []*os.File{os.Stdin, w, w, w}
	c.Env = append(c.Env, "PATH=/usr/bin:/bin")
	pid, err = Start(&c)
	_ = w.Close()
	if err != nil {
		t.Error(err)
		return 0, ""
	}
	text, _ := io.ReadAll(r)
	_, _ = unix.Wait4(pid, nil, 0, nil)
	return pid, strings.Join(strings.Fields(string(text)), " ")
}

func TestProcessIsSetUpBeforeExec(t *testing.T) {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		t.Fatal(err)
	}
	cpu := len(allowed)*64 - 1
	for !allowed.IsSet(cpu) {
		cpu--
	}
	pid, got := shell(t, Command{
		Dir: "/dev", Env: []string{"A=b"}, PIDVariables: []string{"ONE", "TWO"}, CPUs: []int{cpu}, Umask: new(0o027),
		Limits: map[int]uint64{unix.RLIMIT_NOFILE: 99},
	}, `echo $A $ONE $TWO; pwd; umask; ulimit -n; cut -d' ' -f6 /proc/$$/stat; echo three >&3
		exec grep -E '^(SigBlk|SigIgn|Cpus_allowed_list)' /proc/self/status`)
	const none = "0000000000000000"
	want := fmt.Sprintf("b %d %[1]d /dev 0027 99 %[1]d three SigBlk: %s SigIgn: %[2]s Cpus_allowed_list: %d", pid, none, cpu)
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// The test runs itself again with a soft limit that Go raises, as most logins and services have.
func TestChildrenGetTheFileLimitThatThisProcessGot(t *testing.T) {
	const soft, inner = "200", "ROWEL_TEST_INNER"
	if os.Getenv(inner) == "" {
		again := exec.Command("/bin/sh", "-c", "ulimit -Sn "+soft+` && exec "$0" -test.run="^$1\$"`, os.Args[0], t.Name())
		again.Env = append(os.Environ(), inner+"=1")
		if output, err := again.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, output)
		}
		return
	}
	if _, got := shell(t, Command{}, "ulimit -n"); got != soft {
		t.Errorf("Start gives the limit %s", got)
	}
	if got, err := exec.Command("/bin/sh", "-c", "ulimit -n").Output(); strings.TrimSpace(string(got)) != soft {
		t.Errorf("os/exec gives the limit %s (%v)", got, err)
	}
}

func TestConcurrentStartsLeakNoDescriptors(t *testing.T) {
	_, want := shell(t, Command{}, "exec ls /proc/self/fd")
	var all sync.WaitGroup
	for range 50 {
		all.Go(func() {
			if _, got := shell(t, Command{}, "exec ls /proc/self/fd"); got != want {
				t.Errorf("descriptors %s, want %s", got, want)
			}
		})
	}
	all.Wait()
}

func TestFailuresNameTheirStage(t *testing.T) {
	for _, test := range []struct {
		command Command
		want    string
	}{
		{Command{Path: "/no/such"}, "exec /no/such: no such file"},
		{Command{Path: "/bin/sh", Dir: "/no/such"}, "enter the working directory: no such file"},
		{Command{Path: "/bin/sh", CPUs: []int{8000}}, "bind to CPUs: invalid argument"},
		{Command{Path: "/bin/sh", Args: []string{"a\x00b"}}, "NUL byte"},
	} {
		_, err := Start(&test.command)
		if _, isExec := errors.AsType[*fs.PathError](err); err == nil || !strings.Contains(err.Error(), test.want) ||
			isExec != strings.HasPrefix(test.want, "exec") {
			t.Errorf("error %v, want %s", err, test.want)
		}
	}
}
