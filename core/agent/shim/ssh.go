package shim

import (
	"errors"
	"os"

	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// answerSSH answers a login's request about the shim's job.
func (s *server) answerSSH(request adopt.Request) (reply adopt.Reply) {
	s.mu.Lock()
	j := s.job
	s.mu.Unlock()
	if j == nil || !request.IsOwner(j.info.Spec, j.order.GetLaunch().GetAccount().GetAliases()) {
		return reply
	}
	if request.Op != adopt.OpList && j.attempt != request.Job.Attempt {
		return reply
	}
	if request.Op == adopt.OpTrace { // outside the lock, because it reads /proc
		j.mu.Lock()
		sessions := j.sessions
		j.mu.Unlock()
		reply.Owns = adopt.Opened(request.Connection, append(procfs.Descendants(os.Getpid()), sessions.Processes()...))
		return reply
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	ending := j.stopped != nil || j.finished
	switch request.Op {
	case adopt.OpList:
		reply.Jobs = []adopt.Job{adopt.JobOf(j.info, ending || j.suspended)}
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
	all, s := j.process.members, &j.sessions
	self, err := procfs.Read(os.Getpid())
	if err != nil {
		return err
	}
	if err := j.mounts.ShareWith(server.PID); err != nil {
		return err
	}
	s.Shim, s.Boot, s.Mark = self, BootID(), recordVariable+"="+j.spool.RecordPath(j.attempt)
	if !all.hasGroup() {
		return s.Add(j.spool, j.attempt, server)
	}
	group := all.group.Child(cgroupfs.SSHName)
	if err := all.group.CountChildren(); err != nil {
		return err
	}
	if err := group.Create(); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	s.Procs = group.ProcsFile()
	if err := s.Add(j.spool, j.attempt, server); err != nil {
		return err
	}
	return all.group.Admit(group, server.PID)
}

// endSessions ends the ssh sessions of a finished job, and returns the processes that survived. They share the grace
// period of a job that was terminated.
func (j *job) endSessions(p *process) (survivors []procfs.Stat) {
	if len(j.sessions.Servers) == 0 {
		return nil
	}
	if chans.Closed(p.told) {
		j.sessions.Wait(p.graceOver)
	}
	defer j.cleanUp(j.spool.SSHDir(), func() error { return adopt.Drop(j.spool, j.attempt) })
	return j.sessions.Kill(j.unkillableTimeout())
}
