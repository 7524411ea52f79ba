package adopt

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// logoutTime is how long an sshd gets to close its PAM session after the user's processes were killed.
const logoutTime = time.Second

// Sessions finds the processes of a job's ssh sessions, which do not descend from its shim. It is stored in the spool,
// so that the agent can measure them, and end them if the shim dies. The zero value has none.
type Sessions struct {
	Boot    string
	Shim    procfs.Stat
	Servers []procfs.Stat // the adopted sshd processes
	Procs   string        // the cgroup's list of processes; empty: the job has no cgroup
	Mark    string        // a variable of the sessions, which finds their orphans where there is no cgroup
}

func sessionsPath(s *spool.Spool, attempt spool.Attempt) string {
	return filepath.Join(s.SSHDir(), attempt.String())
}

// Load returns the sessions that an attempt has stored since the machine booted.
func Load(s *spool.Spool, attempt spool.Attempt, boot string) (sessions Sessions) {
	text, err := os.ReadFile(sessionsPath(s, attempt))
	if err != nil || json.Unmarshal(text, &sessions) != nil || sessions.Boot != boot {
		return Sessions{}
	}
	return sessions
}

// Drop removes the stored sessions of an attempt, if any.
func Drop(s *spool.Spool, attempt spool.Attempt) error { return os.RemoveAll(sessionsPath(s, attempt)) }

// Add adds an sshd process and stores the result. Copies of the value stay unchanged.
func (s *Sessions) Add(to *spool.Spool, attempt spool.Attempt, server procfs.Stat) error {
	s.Servers = append(slices.DeleteFunc(slices.Clone(s.Servers), func(p procfs.Stat) bool { return !isAlive(p) }), server)
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return to.WithRoom(func() error { return spool.Replace(sessionsPath(to, attempt), text, 0o600) })
}

// Processes returns the living processes of the sessions.
func (s Sessions) Processes() []procfs.Stat {
	if len(s.Servers) == 0 {
		return nil
	}
	found := s.members()
	for _, server := range s.Servers { // also with a cgroup, because pam_systemd may have moved them
		if isAlive(server) {
			found = append(append(found, server), procfs.Descendants(server.PID)...)
		}
	}
	skip := map[int]bool{os.Getpid(): true}
	if isAlive(s.Shim) {
		for _, own := range append(procfs.Descendants(s.Shim.PID), s.Shim) {
			skip[own.PID] = true
		}
	}
	return slices.DeleteFunc(found, func(p procfs.Stat) bool {
		seen := skip[p.PID]
		skip[p.PID] = true
		return seen
	})
}

// members returns the processes that are in the job's cgroup, or else have its mark.
func (s Sessions) members() (found []procfs.Stat) {
	if s.Procs == "" {
		marks := map[string]bool{s.Mark: true}
		return slices.DeleteFunc(procfs.Living(), func(p procfs.Stat) bool { return !procfs.HasVariable(p.PID, marks) })
	}
	list, _ := os.ReadFile(s.Procs) // a cgroup that is gone was empty
	for word := range strings.FieldsSeq(string(list)) {
		pid, _ := strconv.Atoi(word)
		if process, err := procfs.Read(pid); err == nil && process.Alive() {
			found = append(found, process)
		}
	}
	return found
}

// Signal signals all processes but the adopted ones, which exit with their children. It returns how many it found.
func (s Sessions) Signal(sig unix.Signal) int {
	processes := s.Processes()
	for _, process := range processes {
		if !slices.ContainsFunc(s.Servers, func(server procfs.Stat) bool { return server.PID == process.PID }) {
			procfs.Signal(process, sig)
		}
	}
	return len(processes)
}

// Wait returns when no process is left, or late is closed.
func (s Sessions) Wait(late <-chan struct{}) {
	for backoff := newBackoff(); len(s.Processes()) > 0; {
		select {
		case <-late:
			return
		case <-time.After(backoff()):
		}
	}
}

// Kill ends the sessions, and returns the processes that have survived SIGKILL for the timeout.
func (s Sessions) Kill(timeout time.Duration) (survivors []procfs.Stat) {
	s.Signal(unix.SIGKILL)
	for began, backoff := time.Now(), newBackoff(); ; time.Sleep(backoff()) {
		left, waited := s.Processes(), time.Since(began)
		if waited > logoutTime {
			for _, process := range left {
				procfs.Signal(process, unix.SIGKILL)
			}
		}
		if len(left) == 0 || waited > logoutTime+timeout {
			return left
		}
	}
}

func newBackoff() func() time.Duration {
	backoff := retry.New(time.Millisecond, 100*time.Millisecond, retry.NoJitter)
	return backoff.Next
}
