package pmi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/core/agent/pmix"
	"github.com/rowelhq/rowel/test/testenv"
)

// script returns the environment of a job whose helper is a shell script.
func script(t *testing.T, body string) []string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "helper")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+body), 0o755); err != nil {
		t.Fatal(err)
	}
	return []string{pmix.Variable + "=" + path}
}

// withOpenMPI4 returns a PATH on which Open MPI 4 seems to be installed.
func withOpenMPI4(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Symlink("/bin/sh", filepath.Join(dir, "orted")); err != nil {
		t.Fatal(err)
	}
	return "PATH=" + dir
}

func (c *cluster) dialPMIx() net.Conn {
	c.t.Helper()
	conn, err := net.Dial("tcp4", c.servers[0].pmix.listener.Addr().String())
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestLibPMIx(t *testing.T) {
	options, _ := exec.Command(testenv.Program(t, "pkg-config", "pkgconf"), "--cflags", "--libs", "pmix").Output()
	program := compile(t, "pmix_client.c", "pmix.h", "libpmix-dev", strings.Fields(string(options))...)
	helper := filepath.Join(t.TempDir(), pmix.Program)
	if err := pmix.Build(t.Context(), os.Environ(), helper); err != nil {
		t.Fatal(err)
	}
	step := Step{
		Type: Auto, Ranks: [][]uint32{{0, 3}, {1}, {2}}, Apps: []uint32{0, 0, 1, 1},
		Environment: []string{pmix.Variable + "=" + helper, "PMIX_MCA_psec=native", withOpenMPI4(t)},
	}
	for _, mode := range []string{"collect", "direct"} {
		t.Run(mode, func(t *testing.T) {
			c := newCluster(t, step)
			c.wantOutput(`0/4 app 0 local 0 of 0,3 next 101 on n1
1/4 app 0 local 0 of 1 next 102 on n2
2/4 app 1 local 0 of 2 next 103 on n0
3/4 app 1 local 1 of 0,3 next 100 on n0
`, program, mode)
			first := c.servers[0]
			first.Close()
			left, _ := os.ReadDir(first.step.Dir)
			if _, err := os.Stat(first.pmix.shm.target); len(left) > 0 || err == nil {
				t.Errorf("files are left: %v, %s", left, first.pmix.shm.target)
			}
		})
	}
	for _, security := range []string{"native", "none", "^munge"} {
		asUser := []string{"PMIX_MCA_psec=" + security, "PATH=" + os.Getenv("PATH"), "unshare", "--map-user=7", "--map-group=8", program, "collect"}
		t.Run("remapped user with "+security, func(t *testing.T) {
			c := newCluster(t, Step{Type: PMIx, Ranks: [][]uint32{{0}}, Environment: step.Environment})
			c.wantOutput("0/1 app 0 local 0 of 0 next 100 on n0\n", append([]string{"/usr/bin/env"}, asUser...)...)
		})
	}
	t.Run("remote ranks of a wide step", func(t *testing.T) {
		const size = 36
		wide := Step{Type: PMIx, Environment: step.Environment}
		var want []string
		for rank := range uint32(size) {
			if rank%2 == 0 {
				wide.Ranks = append(wide.Ranks, []uint32{rank, rank + 1})
			}
			next := (rank + 1) % size
			want = append(want, fmt.Sprintf("%d/%d app 0 local %d of %d,%d next %d on n%d\n", rank, size, rank%2, rank&^1, rank|1, 100+next, next/2))
		}
		slices.Sort(want)
		newCluster(t, wide).wantOutput(strings.Join(want, ""), program, "remote")
	})
	t.Run("abort", func(t *testing.T) {
		c := newCluster(t, step)
		c.run(program, "abort")
		c.wantAbort(42, "task 3 called MPI_Abort with code 42: out of cheese")
	})
	t.Run("spawn", func(t *testing.T) {
		c := newCluster(t, step)
		c.run(program, "spawn")
		c.wantAbort(1, spawnUnsupported)
	})
	t.Run("no finalize", func(t *testing.T) {
		if _, unfinished := newCluster(t, step).run(program, "leave"); len(unfinished) != 4 {
			t.Errorf("unfinished ranks: %v, want all", unfinished)
		}
	})
	t.Run("absent rank", func(t *testing.T) {
		c := newCluster(t, step)
		c.run("/bin/sh", "-c", "[ $PMIX_RANK = 3 ] || exec $0 collect", program)
		c.wantAbort(1, "task 3 exited without joining")
	})
	t.Run("one task", func(t *testing.T) {
		c := newCluster(t, Step{Type: Auto, Ranks: [][]uint32{{0}}, Environment: step.Environment})
		c.wantOutput(strings.Repeat("0/1 app 0 local 0 of 0 next 100 on n0\n", 2)+"42\n",
			"/bin/sh", "-c", "$0 abort; echo $?; $0 collect & $0 collect; wait", program)
	})
	t.Run("libpmix's own port", func(t *testing.T) {
		c := newCluster(t, Step{Type: PMIx, Ranks: [][]uint32{{0}}, Environment: step.Environment})
		h, err := c.servers[0].pmix.helper()
		if err != nil {
			t.Fatal(err)
		}
		conn, err := net.Dial("tcp4", h.address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		defer context.AfterFunc(c.ctx, func() { _ = conn.Close() })()
		if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("got %v, want the connection closed without a handshake", err)
		}
		c.wantOutput("0/1 app 0 local 0 of 0 next 100 on n0\n", program, "collect")
	})
}

func TestHelperStartsWithTheFirstConnection(t *testing.T) {
	mark := filepath.Join(t.TempDir(), "started")
	environment := script(t, fmt.Sprintf(": >%q; echo no libpmix >&2; exit 3", mark))
	step := Step{Type: Auto, Ranks: [][]uint32{{0, 1}}, Environment: environment}
	c := newCluster(t, step)
	c.wantOutput("", "/bin/true")
	c.servers[0].Close()
	if _, err := os.Stat(mark); err == nil {
		t.Fatal("the helper ran for a step without a PMIx client")
	}
	c = newCluster(t, step)
	c.dialPMIx()
	c.wantAbort(1, "failed: exit status 3: no libpmix")
}

func TestMissingHelper(t *testing.T) {
	environment := []string{pmix.Variable + "=/no/such/helper", withOpenMPI4(t)}
	_, err := Start(Step{Type: PMIx, Nodes: []string{"n0"}, Ranks: [][]uint32{{0}}, Environment: environment}, nil)
	if err == nil || !strings.Contains(err.Error(), "PMIx helper not found") {
		t.Errorf("Start: %v", err)
	}
	if types := Types(environment); slices.Contains(types, PMIx) {
		t.Errorf("Types: %v", types)
	}
	c := newCluster(t, Step{Type: Auto, Ranks: [][]uint32{{0, 1}}, Environment: environment})
	c.dialPMIx()
	c.wantAbort(1, "PMIx helper not found")

	solo := newCluster(t, Step{Type: Auto, Ranks: [][]uint32{{0}}, Environment: environment}).servers[0]
	if variables, fd3, _ := solo.Task(0); variables != nil || fd3 != nil || len(solo.Omitted()) != 1 {
		t.Errorf("a single task gets %v and %v, without %v", variables, fd3, solo.Omitted())
	}
}

func TestSoloServesPMI1OnItsPort(t *testing.T) {
	c := newCluster(t, Step{Type: Auto, Ranks: [][]uint32{{0}}, Environment: append(script(t, ""), withOpenMPI4(t))})
	conn := c.dialPMIx()
	fmt.Fprint(conn, "cmd=initack pmiid=0\ncmd=abort exitcode=3\n")
	got, _ := io.ReadAll(conn)
	if string(got) != "cmd=initack\ncmd=set size=1\ncmd=set rank=0\ncmd=set debug=0\n" || c.ctx.Err() != nil {
		t.Errorf("got %q; abort: %v", got, context.Cause(c.ctx))
	}
}

func TestPMIxPortIgnoresOtherUsers(t *testing.T) {
	testenv.Root(t, "connect as another user")
	c := newCluster(t, Step{Type: Auto, Ranks: [][]uint32{{0, 1}}, Environment: script(t, "exit 3")})
	port := c.servers[0].pmix.listener.Addr().(*net.TCPAddr).Port
	read := fmt.Sprint("cat </dev/tcp/127.0.0.1/", port)
	other := exec.CommandContext(c.ctx, testenv.Program(t, "bash", "bash"), "-c", read)
	other.Dir, other.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	if err := errors.Join(other.Run(), context.Cause(c.ctx)); err != nil {
		t.Fatalf("want the connection closed and the step running, got: %v", err)
	}
}

func TestInheritedVariablesAreRemoved(t *testing.T) {
	c := newCluster(t, Step{Type: Auto, Ranks: [][]uint32{{0, 1}, {2}}})
	variables, fd3, _ := c.server(0).Task(0)
	defer fd3.Close()
	for _, variable := range WithoutInherited(variables) {
		if variable != "MPIR_CVAR_PMI_VERSION=1" {
			t.Errorf("%s is kept", variable)
		}
	}
}

// A short task finalizes without waiting for the reply to its connection.
func TestPMIxConnectionAndFinalizationKeepTheirOrder(t *testing.T) {
	server := newCluster(t, Step{Type: Auto, Ranks: [][]uint32{{0}}}).servers[0]
	_, fd3, err := server.Task(0)
	if err != nil {
		t.Fatal(err)
	}
	defer fd3.Close()
	h := &helper{pmix: newPMIx(server)} // it has no socket, so replies are dropped
	for _, operation := range []string{"connected", "finalized"} {
		h.dispatch(operation, "1", "0", "", "")
		server.mu.Lock()
		active := server.tasks[0].active
		server.mu.Unlock()
		if active != (operation == "connected") {
			t.Errorf("%s was not recorded before the next request was read", operation)
		}
	}
}

func TestExitWaitsForTheHelpersReports(t *testing.T) {
	c := newCluster(t, Step{Type: Auto, Ranks: [][]uint32{{0, 1}}})
	server := c.servers[0]
	ours, theirs, err := socketPair(syscall.SOCK_STREAM)
	if err != nil {
		t.Fatal(err)
	}
	defer ours.Close()
	defer theirs.Close()
	fake, ready := &helper{messages: theirs}, make(chan error)
	server.spawn(func() { _ = (&helper{pmix: server.pmix, messages: ours}).serve(ready) })
	fake.send("ready", "127.0.0.1:1")
	<-ready
	for range 100 {
		for _, operation := range []string{"connected", "finalized"} {
			fake.send(operation, "1", "0", "", "")
			if got := server.Exited(0); got != (operation == "connected") {
				t.Fatalf("after %q, unfinished is %v", operation, got)
			}
		}
	}
	if err := context.Cause(c.ctx); err != nil {
		t.Errorf("the step was aborted: %v", err)
	}

	// Half a message and a dead helper must not block an exit.
	if _, err := theirs.Write([]byte{0, 0}); err != nil {
		t.Fatal(err)
	}
	server.Exited(0)
	_ = theirs.Close()
	server.Exited(0)
}

func TestOnlySlurmsLibPMIIsRemoved(t *testing.T) {
	for _, test := range []struct {
		name, needs string
		kept        int
	}{{"libpmi.so.0", "libslurm_pmi.so", 0}, {"libpmi.so", "libpmix.so", 1}, {"libpmi2.so", "libslurm_pmi.so", 1}} {
		path := filepath.Join(t.TempDir(), test.name)
		if err := os.WriteFile(path, []byte(test.needs), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := WithoutInherited([]string{"I_MPI_PMI_LIBRARY=" + path}); len(got) != test.kept {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
