//go:build node

package node

import "syscall"

// condition is a fault that lasts. hold begins it, calls meanwhile, and ends it.
type condition struct {
	name string
	hold func(s *sequence, meanwhile func())
}

var conditions = []condition{
	{"an NFS hang that a job waits out", (*sequence).hangUnderWriter},
	{"an NFS hang that leaves an unkillable process", (*sequence).hangUnderCancelledWriter},
	{"an NFS hang that stops launches", (*sequence).hangUnderLaunches},
	{"a full local disk", (*sequence).fillLocalDisk},
	{"a full NFS server", (*sequence).fillHomeDisk},
}

// writeToHome fails if NFS reports an error.
const writeToHome = "dd if=/dev/zero of=$HOME/written-$SLURM_JOB_ID bs=8k count=1 conv=fsync status=none"

func (s *sequence) hangUnderWriter(meanwhile func()) {
	writer := s.startInHome("pause; "+writeToHome, "COMPLETED")
	s.hangNFS()
	writer.release()
	meanwhile()
	s.restoreNFS()
}

func (s *sequence) hangUnderCancelledWriter(meanwhile func()) {
	owner := s.pickUser()
	writer := s.plan(s.startUnkillable(owner), "CANCELLED")
	writer.isReleased = true
	writer.cancel()
	meanwhile()
	s.awaitSurvivorsDrain()
	s.restoreNFS()
}

func (s *sequence) hangUnderLaunches(meanwhile func()) {
	s.hangNFS()
	owner := s.pickUser()
	delayed := s.plan(s.submit(owner, tellExit("true"), inHome(owner)), "COMPLETED")
	cancelled := s.plan(s.submit(owner, tellExit("true"), inHome(owner)), "CANCELLED")
	delayed.isReleased = true
	cancelled.isReleased = true
	delayed.awaitRunning()
	cancelled.awaitRunning()
	meanwhile()
	cancelled.cancel()
	cancelled.awaitEnd("CANCELLED")
	s.restoreNFS()
}

// fillLocalDisk starts no job meanwhile: by design, that drains the node until an operator resumes it.
func (s *sequence) fillLocalDisk(meanwhile func()) {
	s.fillDisk(localFiller)
	meanwhile()
	s.shell("rm " + localFiller)
}

func (s *sequence) fillHomeDisk(meanwhile func()) {
	writer := s.startInHome("pause; "+writeToHome, "FAILED")
	s.fillDisk(homeFiller)
	writer.release()
	meanwhile()
	writer.awaitEnd("FAILED")
	s.shell("rm " + homeFiller)
}

// event is a short fault. prepare starts the jobs that it needs, while the node is healthy.
type event struct {
	name    string
	prepare func(s *sequence) (happen func())
}

var events = []event{
	{"an OOM kill", (*sequence).prepareOOMKill},
	{"a restart of the agent", stopAgent("systemctl stop rowel-agent")},
	{"a crash of the agent", stopAgent("systemctl kill --kill-whom=main --signal=KILL rowel-agent")},
	{"a restart of the controller", stopController(syscall.SIGTERM)},
	{"a crash of the controller", stopController(syscall.SIGKILL)},
}

func (s *sequence) prepareOOMKill() (happen func()) {
	victim := s.plan(s.start(s.pickUser(), "pause; workload fill 100 0"), "OUT_OF_MEMORY")
	return func() {
		victim.release()
		bystander := s.endBystander()
		victim.awaitEnd("OUT_OF_MEMORY")
		bystander.awaitEnd(bystander.wantState)
	}
}

// stopAgent lets a job end while the node has no agent. Its result must arrive although the condition lasts.
func stopAgent(command string) func(*sequence) func() {
	return func(s *sequence) func() {
		return func() {
			s.shell(command)
			bystander := s.endBystander()
			s.shell("systemctl start rowel-agent")
			bystander.awaitEnd(bystander.wantState)
		}
	}
}

// stopController is the same while the cluster has no leader.
func stopController(signal syscall.Signal) func(*sequence) func() {
	return func(s *sequence) func() {
		return func() {
			s.check(theController.stop(signal))
			bystander := s.endBystander()
			s.check(theController.start())
			bystander.awaitEnd(bystander.wantState)
		}
	}
}
