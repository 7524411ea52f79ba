package spool

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

func (s *Spool) linksPath(name string) string { return filepath.Join(s.dir, "links", name) }

// Replace replaces a file atomically, without syncing it. The mode holds whatever the umask.
func Replace(path string, data []byte, mode os.FileMode) error {
	if err := cmp.Or(os.WriteFile(path+".new", data, mode), os.Chmod(path+".new", mode)); err != nil {
		return errors.Join(err, dropFile(path+".new"))
	}
	return os.Rename(path+".new", path)
}

func (s *Spool) writeLinks(name string, data []byte) error {
	return s.WithRoom(func() error { return Replace(s.linksPath(name), data, 0o600) })
}

// LinkKey returns the agent's private key for direct links, or nil if none can be read.
func (s *Spool) LinkKey() []byte {
	key, _ := os.ReadFile(s.linksPath("key"))
	return key
}

// LinkPort returns the port of the last listener for direct links, or 0.
func (s *Spool) LinkPort() int {
	text, _ := os.ReadFile(s.linksPath("port"))
	port, err := strconv.ParseUint(string(text), 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

// SetLinkEndpoint stores the results of LinkKey and LinkPort.
func (s *Spool) SetLinkEndpoint(key []byte, port int) error {
	if bytes.Equal(key, s.LinkKey()) && port == s.LinkPort() {
		return nil
	}
	return errors.Join(s.writeLinks("key", key), s.writeLinks("port", []byte(strconv.Itoa(port))))
}

// SetStepJob stores a job with its peers, as a line with the machine's boot ID followed by the message.
func (s *Spool) SetStepJob(boot string, job *wire.StepJob) error {
	data, err := proto.MarshalOptions{}.MarshalAppend([]byte(boot+"\n"), job)
	if err != nil {
		return err
	}
	return s.writeLinks(stepJobName(job), data)
}

func stepJobName(job *wire.StepJob) string {
	return ToAttempt(&wire.RunningJob{Job: job.GetJob(), Attempt: job.GetAttempt()}).String()
}

// DropStepJob removes what SetStepJob has stored.
func (s *Spool) DropStepJob(a Attempt) error { return dropFile(s.linksPath(a.String())) }

// StepJobs returns the jobs stored during the given boot. It removes all others, and corrupt ones: the leader sends
// a running job again.
func (s *Spool) StepJobs(boot string) ([]*wire.StepJob, error) {
	entries, err := os.ReadDir(s.linksPath(""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the spool: %w", err)
	}
	var jobs []*wire.StepJob
	for _, entry := range entries {
		if entry.Name() == "key" || entry.Name() == "port" {
			continue
		}
		data, _ := os.ReadFile(s.linksPath(entry.Name())) // unreadable counts as corrupt
		data, sameBoot := bytes.CutPrefix(data, []byte(boot+"\n"))
		job := &wire.StepJob{}
		if sameBoot && proto.Unmarshal(data, job) == nil && stepJobName(job) == entry.Name() {
			jobs = append(jobs, job)
		} else {
			_ = dropFile(s.linksPath(entry.Name())) // it is ignored either way
		}
	}
	return jobs, nil
}
