package stepgroup

import (
	"bytes"
	"crypto/rand"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/test/testenv"
)

// serveNewJob creates a cgroup below this process's own.
func serveNewJob(t *testing.T, uid uint32, limit int) (*Server, cgroupfs.Job) {
	testenv.Root(t, "create cgroups")
	job := cgroupfs.Job{Dir: ownCgroup(t).Child(cgroupfs.JobPrefix + "test-" + rand.Text())}
	if err := job.Create(); err != nil {
		testenv.Missing(t, "a writable cgroup: %v", err)
	}
	server, err := Serve(job, uid, limit)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Close()
		if _, err := job.Clear(); err != nil {
			t.Error(err)
		}
	})
	return server, job
}

func ownCgroup(t *testing.T) cgroupfs.Dir {
	membership := []byte("\n" + cgroupfs.Membership("self"))
	if _, rest, isLegacy := bytes.Cut(membership, []byte(":memory:")); isLegacy {
		path, _, _ := bytes.Cut(rest, []byte("\n"))
		return cgroupfs.Dir{Path: filepath.Join(cgroupfs.Mount, "memory", string(path))}
	}
	_, path, isUnified := bytes.Cut(membership, []byte("\n0::"))
	if !isUnified {
		testenv.Missing(t, "cgroups")
	}
	return cgroupfs.Dir{Path: filepath.Join(cgroupfs.Mount, string(bytes.TrimSpace(path))), Unified: true}
}

// lease returns nil if the server refuses.
func lease(t *testing.T, job cgroupfs.Job, tasks int) *Lease {
	conn, err := net.DialUnix("unixpacket", nil, address(job.Dir))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	path, err := exchange(conn, request{tasks: uint32(tasks)})
	if err != nil {
		return nil
	}
	return &Lease{Step: cgroupfs.Step{Dir: cgroupfs.Dir{Path: path, Unified: job.Unified}, Tasks: tasks}, conn: conn}
}

func startTask(t *testing.T, job cgroupfs.Job, in cgroupfs.Dir) *exec.Cmd {
	task := exec.Command("sleep", "600")
	if err := task.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = task.Process.Kill()
		_ = task.Wait()
	})
	if err := job.Admit(in, task.Process.Pid); err != nil {
		t.Fatal(err)
	}
	return task
}

func TestStepsProcessesEndWithItsConnection(t *testing.T) {
	server, job := serveNewJob(t, uint32(os.Getuid()), Limit(1))
	first, second := lease(t, job, 1), lease(t, job, 2)
	left, killed := startTask(t, job, first.Task(0)), startTask(t, job, second.Task(1))
	tasks := slices.Sorted(slices.Values(server.Tasks()))
	if want := []int{left.Process.Pid, killed.Process.Pid}; !slices.Equal(tasks, slices.Sorted(slices.Values(want))) {
		t.Errorf("the tasks are %v, want %v", tasks, want)
	}
	defer first.Close()
	second.Close()
	if err := killed.Wait(); err == nil {
		t.Error("the task has ended by itself")
	}
	if pids := job.Processes(); !slices.Equal(pids, []int{left.Process.Pid}) {
		t.Errorf("the job has the processes %v, want %d", pids, left.Process.Pid)
	}
}

func TestOnlyTheJobsUserGetsCgroupsAndOnlySoMany(t *testing.T) {
	_, ofOther := serveNewJob(t, uint32(os.Getuid())+1, Limit(1))
	if lease(t, ofOther, 1) != nil {
		t.Error("another user has got a cgroup")
	}
	_, job := serveNewJob(t, uint32(os.Getuid()), 4)
	got := []bool{lease(t, job, 4) != nil, lease(t, job, 2) != nil, lease(t, job, 1) != nil, lease(t, job, 1) != nil}
	if want := []bool{false, true, true, false}; !slices.Equal(got, want) {
		t.Errorf("granted %v, want %v", got, want)
	}
}

func FuzzDecodeRequest(f *testing.F) {
	f.Add(request{step: 7, tasks: 2, memoryMiB: 100}.encode())
	f.Add(request{memoryMiB: 1 << 44}.encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		r, valid := decodeRequest(data)
		overflows := r.memoryMiB<<20>>20 != r.memoryMiB
		if valid && (overflows || !bytes.Equal(r.encode(), data)) {
			t.Errorf("%x is read as %+v", data, r)
		}
	})
}
