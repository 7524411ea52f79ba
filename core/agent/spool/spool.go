// Package spool manages an agent's local directory, which holds the data that must survive an agent restart.
// The agent shares it with its shims.
//
//	jobs/JOB.ATTEMPT     the record of an attempt whose exit is not yet acknowledged
//	records/JOB.ATTEMPT  its finished steps, until it has ended and they are acknowledged
//	scripts/JOB.ATTEMPT  its batch script
//	output/JOB.ATTEMPT.{out,err}  the output of jobs that have no output files
//	opened/JOB.ATTEMPT.{out,err}  which files the others have opened
//	survivors/JOB.ATTEMPT  its processes that survived SIGKILL
//	usage/JOB.ATTEMPT    its CPU, memory and GPU use over time, also after its end
//	results, results.old the latest launches and results, also after their acknowledgement
//	tmp/                 the default location of jobs' temporary directories
//	shims/NAME           the socket of a running shim
//	ssh/                 sockets for ssh logins (agent, and each shim's NAME), and JOB.ATTEMPT with its sessions
//	api/agent.sock       the API socket for jobs
//	links/               direct links: the agent's key and port, and JOB.ATTEMPT for each job with its peers
//	containers.json      the containers block of the configuration, for jobs
//	hooks                the present hooks, for the epilogs of running jobs
//	id                   distinguishes this spool from a recreated one
//	cluster              the cluster that all of the above belongs to
//	former/CLUSTER-N/    jobs, scripts and output of a cluster that the node has left
//	lock                 held by the agent that uses the spool
//
// The ID, the cluster file and the records of finished jobs are synced. A power failure ends the running jobs, so a
// lost or torn record is treated as a job that did not survive.
package spool

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/flock"
)

// Unreadable is added to the name of a record that could not be read once its job's end
// is acknowledged: it is kept for a person to look at and never read again.
const Unreadable = ".unreadable"

// Spool is the directory. Its methods may be called from any goroutine and process.
type Spool struct {
	dir     string
	results *sync.Mutex // serializes the use of the kept results, which only the agent makes
}

// At returns the spool in a directory that Open has prepared.
func At(dir string) *Spool { return &Spool{dir: dir, results: new(sync.Mutex)} }

// Open makes the directories and checks that this process may write to them.
func Open(dir string) (*Spool, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("create the spool directory: %w", err)
	}
	// Users pass through to their scripts but cannot list them. Output outlasts accounts, so only the API serves it.
	modes := map[string]fs.FileMode{
		"jobs": 0o700, "links": 0o700, "records": 0o700, "opened": 0o700, "shims": 0o700, "ssh": 0o700, "survivors": 0o700,
		"scripts": 0o711, "output": 0o700, "tmp": 0o711,
	}
	for name, mode := range modes {
		path := filepath.Join(dir, name)
		if err := os.Mkdir(path, mode); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, fmt.Errorf("create the spool directory: %w", err)
		}
		if err := os.Chmod(path, mode); err != nil {
			return nil, fmt.Errorf("spool directory: %w", err)
		}
		if err := unix.Access(path, unix.R_OK|unix.W_OK|unix.X_OK); err != nil {
			return nil, fmt.Errorf("spool directory %s is not writable: %w", path, err)
		}
	}
	return At(dir), nil
}

// lockTimeout covers a child that the previous agent had just forked: it shares the lock until it executes its program.
const lockTimeout = 2 * time.Second

// Lock makes this process the spool's only agent until the file is closed: a second one
// would take the first one's jobs for its own.
func (s *Spool) Lock() (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(s.dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the spool directory: %w", err)
	}
	if err := flock.Exclusive(file, lockTimeout); err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("spool directory %s is in use by another agent: %w", s.dir, err)
	}
	return file, nil
}

// Dir returns the directory.
func (s *Spool) Dir() string { return s.dir }

// ID returns what tells this spool from one that was made in its place.
func (s *Spool) ID() (string, error) {
	path := filepath.Join(s.dir, "id")
	id, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(id) == 0 {
		id = []byte(rand.Text())
		if err = os.WriteFile(path, id, 0o600); err == nil {
			err = syncWithDirectory(path)
		}
	}
	if err != nil {
		return "", fmt.Errorf("identity of the spool: %w", err)
	}
	return string(id), nil
}

// RecordPath returns where the record of an attempt is.
func (s *Spool) RecordPath(a Attempt) string { return filepath.Join(s.dir, "jobs", a.String()) }

func (s *Spool) scriptPath(a Attempt) string { return filepath.Join(s.dir, "scripts", a.String()) }

// ShimDir returns where shims have their sockets.
func (s *Spool) ShimDir() string { return filepath.Join(s.dir, "shims") }

// CommandsDir returns the directory that comes first in the PATH of hooks and commands.
func (s *Spool) CommandsDir() string { return filepath.Join(s.dir, "commands") }

// SSHDir returns the directory with the sockets and records for ssh logins.
func (s *Spool) SSHDir() string { return filepath.Join(s.dir, "ssh") }

// SurvivorsDir returns where the processes are noted that survived SIGKILL.
func (s *Spool) SurvivorsDir() string { return filepath.Join(s.dir, "survivors") }

// ShutdownSocket returns where the agent learns that the machine shuts down.
func (s *Spool) ShutdownSocket() string { return filepath.Join(s.dir, "shutdown.sock") }

// TmpDir returns where jobs have their temporary directories if no other place is given.
func (s *Spool) TmpDir() string { return filepath.Join(s.dir, "tmp") }

// Shims returns the names of the sockets there.
func (s *Spool) Shims() ([]string, error) {
	entries, err := os.ReadDir(s.ShimDir())
	if err != nil {
		return nil, fmt.Errorf("list the spool: %w", err)
	}
	var names []string
	for _, entry := range entries {
		if entry.Type() == fs.ModeSocket {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}

// DropShim removes the sockets of a shim that is dead.
func (s *Spool) DropShim(name string) error {
	return errors.Join(dropFile(filepath.Join(s.SSHDir(), name)), dropFile(filepath.Join(s.ShimDir(), name)))
}

// Attempts lists those that have a record, and the names of files that are none.
func (s *Spool) Attempts() (attempts []Attempt, strangers []string, err error) {
	entries, err := os.ReadDir(filepath.Join(s.dir, "jobs"))
	if err != nil {
		return nil, nil, fmt.Errorf("list the spool: %w", err)
	}
	for _, entry := range entries {
		attempt, err := ParseAttempt(entry.Name())
		switch {
		case err == nil:
			attempts = append(attempts, attempt)
		case !strings.HasSuffix(entry.Name(), Unreadable):
			strangers = append(strangers, entry.Name())
		}
	}
	return attempts, strangers, nil
}

// Read returns the record of an attempt; the error is fs.ErrNotExist if it has none.
func (s *Spool) Read(a Attempt) (Record, error) {
	data, err := os.ReadFile(s.RecordPath(a))
	if err != nil {
		return Record{}, fmt.Errorf("spool record: %w", err)
	}
	r, err := decodeRecord(a, data)
	if err != nil {
		return Record{}, fmt.Errorf("spool record %s: %w", s.RecordPath(a), err)
	}
	return r, nil
}

// Forget drops an attempt's record and script.
func (s *Spool) Forget(a Attempt) error {
	if err := errors.Join(dropFile(s.scriptPath(a)), dropFile(gpuUsagePath(s.RecordPath(a)))); err != nil { // first: the record is what leads to it
		return err
	}
	return dropFile(s.RecordPath(a))
}

// SetAside keeps an unreadable record under another name.
func (s *Spool) SetAside(a Attempt) error {
	if err := errors.Join(dropFile(s.scriptPath(a)), dropFile(gpuUsagePath(s.RecordPath(a)))); err != nil {
		return err
	}
	return os.Rename(s.RecordPath(a), s.RecordPath(a)+Unreadable)
}

// WriteScript puts a script where its user can run it and returns its path. owner is nil for the user of this process.
func (s *Spool) WriteScript(a Attempt, script []byte, owner *syscall.Credential) (string, error) {
	path := s.scriptPath(a)
	if err := s.writeFile(path, script, 0o500); err != nil {
		return "", fmt.Errorf("spool script: %w", err)
	}
	if owner != nil {
		if err := os.Chown(path, int(owner.Uid), int(owner.Gid)); err != nil {
			return "", fmt.Errorf("spool script: %w", err)
		}
	}
	return path, nil
}

func dropFile(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
