package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/topology"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestBrokenSpoolIsTheNodesFault(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{"tmp", "jobs", "scripts", "output"} {
		t.Run(dir, func(t *testing.T) {
			n, s := connected(t)
			path := filepath.Join(n.cfg.SpoolDir, dir)
			if err := errors.Join(os.Remove(path), os.WriteFile(path, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			s.launch(testJob(t, 1), script("true"))
			if report := s.report(); !report.Unstarted || report.FaultyNode != "n1" || !strings.Contains(report.Drain, path) {
				t.Errorf("report %+v, want a node fault that names %s", report, path)
			}
		})
	}
}

func TestCgroupThatCannotBeMadeIsTheNodesFault(t *testing.T) {
	t.Parallel()
	_, s := connected(t, func(a *Agent) {
		if len(a.lacks) > 0 {
			testenv.Missing(t, "writable cgroups: %v", a.lacks)
		}
		a.shares.cpus = topology.CPUs{{ID: 100000}, {ID: 100001}} // as if they went offline
	})
	s.launch(testJob(t, 1), script("true"))
	if report := s.report(); !report.Unstarted || !strings.Contains(report.Drain, "cgroup") {
		t.Errorf("report %+v, want a node fault", report)
	}
}

func TestUsersMistakeDrainsNothing(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	for i, mistake := range []func(*core.JobSpec, *core.Payload){
		func(s *core.JobSpec, _ *core.Payload) { s.WorkDir = "/nonexistent" },
		func(s *core.JobSpec, _ *core.Payload) { s.Output = "/etc/passwd/out" },
		func(_ *core.JobSpec, p *core.Payload) { p.Script = []byte("#!/caf\xe9\n") },
		func(_ *core.JobSpec, p *core.Payload) { p.Script = []byte("#!/etc/passwd\n") },
		func(_ *core.JobSpec, p *core.Payload) { *p = core.Payload{Argv: []string{"/proc/version"}} },
		func(_ *core.JobSpec, p *core.Payload) { p.Environment = []string{"SLURM_RLIMIT_NOFILE=0"} },
		func(_ *core.JobSpec, p *core.Payload) { p.Environment = []string{"A=" + strings.Repeat("a", 200<<10)} },
	} {
		job, payload := testJob(t, core.JobID(i+1)), script("false")
		mistake(job.Spec, &payload)
		s.launch(job, payload)
		if report := s.report(); report.State != core.JobFailed || report.Unstarted || report.Drain != "" {
			t.Errorf("mistake %d: report %+v, want FAILED only", i, report)
		}
	}
}

func TestHookOutputNeedNotBeUTF8(t *testing.T) {
	t.Parallel()
	path := hook(t, `printf 'caf\351\n'; exit 1`)
	for _, hooks := range []Hooks{{Prolog: path}, {TaskProlog: path}, {Epilog: path}} {
		s := hooked(t, hooks)
		s.launch(testJob(t, 1), script("true"))
		if report := s.report(); !strings.Contains(report.Message+report.Drain, "caf\uFFFD") {
			t.Errorf("%+v: report %+v lacks the hook's last line", hooks, report)
		}
	}
}

func TestOutputFilesFollowTheSubmittersUmask(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	for _, mask := range []fs.FileMode{0o077, 0o002} {
		job, payload := testJob(t, core.JobID(mask)), script("true")
		job.Spec.Output, job.Spec.Error = "out", "err"
		payload.Environment = []string{fmt.Sprintf("SLURM_UMASK=%04o", mask)}
		s.launch(job, payload)
		s.report()
		for _, name := range []string{"out", "err"} {
			info, err := os.Stat(filepath.Join(job.Spec.WorkDir, name))
			if err != nil {
				t.Fatal(err)
			}
			if info.Mode() != 0o666&^mask {
				t.Errorf("umask %03o: %s has mode %v", mask, name, info.Mode())
			}
		}
	}
}

// A traced process stops on its way out, even after SIGKILL, until its tracer lets it go.
func TestNodeIsDrainedOnlyAfterTheUnkillableTimeout(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	runtime.LockOSThread() // the tracer is a thread
	defer runtime.UnlockOSThread()
	for _, timeout := range []time.Duration{0, 100 * time.Millisecond} {
		_, s := connected(t, func(a *Agent) { a.cfg.UnkillableTimeout, a.groups = timeout, false })
		job := testJob(t, 1)
		s.launch(job, script("echo $$ > pid; exec sleep 300"))
		pid := pidIn(t, job.Spec.WorkDir+"/pid")
		if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SEIZE, uintptr(pid), 0, unix.PTRACE_O_TRACEEXIT, 0, 0); errno != 0 {
			testenv.Missing(t, "permission to use ptrace: %v", errno)
		}
		s.terminate(job)
		if timeout == 0 {
			<-time.After(2500 * time.Millisecond)
			_ = unix.PtraceDetach(pid)
		}
		if report := s.report(); (report.Drain != "") != (timeout > 0) {
			t.Errorf("timeout %v: report %+v", timeout, report)
		}
		_ = unix.PtraceDetach(pid)
	}
}
