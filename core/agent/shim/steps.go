package shim

import (
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/agent/internal/stepmgr"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// bufferedNews is how many messages of the step manager may wait for the agent. More are lost and repeated.
const bufferedNews = 4096

// steps is the step manager of a job with its two transports: the agent, and a socket for srun on this node.
type steps struct {
	*stepmgr.Manager
	job *job

	mu          sync.Mutex // guards all below
	listener    *net.UnixListener
	callers     map[*net.UnixConn]int // the PID of each connected srun
	hostCommand func() command        // without its program and files
}

// newsTransport sends step messages through the agent.
type newsTransport chan<- *wire.ShimNews

// Post implements steplink.Transport.
func (t newsTransport) Post(m *wire.StepMessage) {
	chans.Offer(t, &wire.ShimNews{Kind: &wire.ShimNews_Step{Step: m}})
}

// newSteps returns the step manager of a job, or nil if the job has none on this node.
func newSteps(j *job) *steps {
	launch := j.order.GetLaunch()
	if !launch.GetManagedSteps() || nodeIndex(j.info, j.node) != 0 {
		return nil
	}
	var later []stepmgr.Component
	for _, component := range launch.GetComponents() {
		if record, err := wire.ToJob(component.GetJob()); err == nil && record.ID != j.info.ID { // it is as valid as j.info
			later = append(later, stepmgr.Component{
				Job: record, ThreadsPerCore: component.GetThreadsPerCore(), CPUsPerSocket: component.GetCpusPerSocket(),
			})
		}
	}
	s := &steps{job: j, callers: map[*net.UnixConn]int{}}
	s.Manager = stepmgr.New(stepmgr.Config{
		Job: j.info, ThreadsPerCore: launch.GetThreadsPerCore(), Later: later, Slurm: launch.GetSlurm(), KillWait: j.killWait,
		CPUsPerSocket: launch.GetCpusPerSocket(), LocalSockets: j.order.GetShare().GetSockets(),
		LimitMemory: j.order.GetControlGroups(), Hosts: j.agent, Kill: j.killSessions, Record: j.recordStep,
		Failed: j.failure.noteTask, StepFailed: j.sendFailure, NodeFailed: j.failure.noteNode,
	})
	return s
}

// open starts to listen for srun, and returns the environment of the job's first process with the address. The socket
// is abstract, so that it needs no file and can be reached from containers.
func (s *steps) open(first command, at place) ([]string, error) {
	first.environment = slices.DeleteFunc(first.environment, func(variable string) bool {
		return strings.HasPrefix(variable, steplink.ManagerVariable+"=") // of the job that submitted this one
	})
	if s == nil {
		return first.environment, nil
	}
	address := "@rowel-steps-" + rand.Text()
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: address})
	if err != nil {
		return nil, fmt.Errorf("socket of the step manager: %w", err)
	}
	first.environment = append(first.environment, steplink.ManagerVariable+"="+address)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listener, s.hostCommand = listener, func() command {
		at.peers, at.script, at.host = nil, false, true
		environment := append(jobEnvironment(s.job.info, nil, at), steplink.ManagerVariable+"="+address)
		return command{
			directory: "/", environment: environment, credential: first.credential, cgroups: first.cgroups, mounts: first.mounts,
		}
	}
	go s.accept(listener)
	return first.environment, nil
}

// close records the steps that are left. The job's processes are gone.
func (s *steps) close() {
	if s == nil {
		return
	}
	s.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listener != nil {
		_ = s.listener.Close()
	}
	for conn := range s.callers {
		_ = conn.Close()
	}
}

// killSessions kills the job's processes that are in the given sessions or descend from such a process. A step with a cgroup
// names none.
func (j *job) killSessions(sessions []int32) {
	if len(sessions) == 0 {
		return
	}
	go func() {
		j.mu.Lock()
		p := j.process
		j.mu.Unlock()
		if p == nil {
			return
		}
		all := p.members.list()
		doomed := withDescendants(all, func(one procfs.Stat) bool { return slices.Contains(sessions, int32(one.Session)) })
		p.members.signal(slices.DeleteFunc(all, func(one procfs.Stat) bool { return !doomed[one.PID] }), unix.SIGKILL)
	}()
}
