package shim

import (
	"os"

	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// answerSSH answers a login's request about the shim's job.
func (s *server) answerSSH(request adopt.Request) (reply adopt.Reply) {
	s.mu.Lock()
	j := s.job
	s.mu.Unlock()
	if j == nil || j.info.Spec.UID != request.UID || request.Op != adopt.OpList && j.attempt != request.Job.Attempt {
		return reply
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	ending := j.stopped != nil || j.finished
	switch request.Op {
	case adopt.OpList:
		reply.Jobs = []adopt.Job{adopt.JobOf(j.info, ending || j.suspended)}
	case adopt.OpTrace:
		reply.Owns = adopt.Opened(request.Connection, append(procfs.Descendants(os.Getpid()), j.sessions.Processes()...))
	case adopt.OpAdopt:
		if ending || j.suspended || j.process == nil {
			return reply
		}
		if err := j.adoptSession(request.Process); err != nil {
			return adopt.Reply{Error: err.Error()}
		}
		// Without ROWEL_JOB_ID, srun looks the job up instead of expecting its other variables.
		reply.Variables = append(bind.GPUVariables(j.share()), "SLURM_JOB_ID="+j.info.ID.String(), j.sessions.Mark)
	}
	return reply
}

// adoptSession makes an sshd process part of the running job; the caller holds mu.
func (j *job) adoptSession(server procfs.Stat) (err error) {
	c, s := &j.confinement, &j.sessions
	c.mu.Lock()
	defer c.mu.Unlock()
	self, err := procfs.Read(os.Getpid())
	if err != nil {
		return err
	}
	if err := j.mounts.ShareWith(server.PID); err != nil {
		return err
	}
	s.Shim, s.Boot, s.Mark = self, BootID(), recordVariable+"="+j.spool.RecordPath(j.attempt)
	if c.group != nil {
		s.Procs = c.group.ProcsFile()
	}
	if err := s.Add(j.spool, j.attempt, server); err != nil || c.group == nil {
		return err
	}
	return c.group.Add(server.PID)
}

// endSessions ends the ssh sessions of a finished job, and returns how many processes survived. They share the grace
// period of a job that was terminated.
func (j *job) endSessions(p *process) (stuck int) {
	if len(j.sessions.Servers) == 0 {
		return 0
	}
	if chans.Closed(p.told) {
		j.sessions.Wait(p.graceOver)
	}
	defer j.cleanUp("record of ssh sessions", func() error { return adopt.Drop(j.spool, j.attempt) })
	return j.sessions.Kill(j.unkillableTimeout())
}
