package shim

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// listenerFD is the inherited socket on which a shim listens for its agent.
const listenerFD = 3

// connectTimeout is how long a new shim waits for the agent that started it.
const connectTimeout = 30 * time.Second

// server is the state of a shim process.
//
// The main goroutine serves one agent's connection at a time. For a Run request it starts the job's goroutine, which
// owns the job's processes and its record in the spool until it calls finish. Either may write to the agent, under mu.
// If no agent is connected the message is dropped, and the next agent reads the result from the spool.
type server struct {
	name         string
	spool        *spool.Spool
	processes    *processTree
	syncer       *recordSyncer
	cleaning     sync.WaitGroup // see job.cleanUp
	groups       *cgroup.Host   // nil until a job needs a cgroup; only the current job uses it
	listener     *net.UnixListener
	logger       hclog.Logger
	stepMessages chan *wire.ShimNews // from the step manager to the agent
	busy         chan struct{}       // for trimMemory
	unwritten    chan struct{}       // for retryBacklog

	mu   sync.Mutex // guards all below, and sending
	conn *net.UnixConn
	job  *job           // nil: it owns none
	exit *wire.ShimNews // the job's result while its epilog runs; else nil
}

// Serve is the main function of a shim, in a process that Start has started with two arguments: the spool's directory
// and the name of the socket in it. It returns once no agent is connected and no job is left. It also serves the agent's helpers.
func Serve(words []string) error {
	if len(words) != 2 {
		return fmt.Errorf("a shim needs a spool and a name: only an agent starts one")
	}
	if isHelper, err := serveHelper(spool.At(words[0]), words[1]); isHelper {
		return err
	}
	s := &server{name: words[1], spool: spool.At(words[0]), logger: hclog.New(&hclog.LoggerOptions{Name: "shim", Output: os.Stderr})}
	s.syncer = newRecordSyncer(s.syncRecord)
	defer s.cleaning.Wait()
	defer s.syncer.close()
	defer s.cleanUp()
	_ = os.WriteFile("/proc/self/comm", []byte(processName), 0) // for top; nothing depends on it
	inherited := os.NewFile(listenerFD, "listener")
	listener, err := net.FileListener(inherited)
	if err != nil {
		return fmt.Errorf("the socket from the agent: %w", err)
	}
	_ = inherited.Close()
	var isUnix bool
	if s.listener, isUnix = listener.(*net.UnixListener); !isUnix {
		return fmt.Errorf("the socket from the agent is %s", listener.Addr().Network())
	}
	if s.processes, err = newProcessTree(); err != nil {
		return err
	}
	s.stepMessages = make(chan *wire.ShimNews, bufferedNews)
	s.busy = make(chan struct{}, 1)
	go trimMemory(s.busy)
	s.unwritten = make(chan struct{}, 1)
	go s.retryBacklog()
	go s.forwardStepMessages()
	go s.handleSignals()
	if stop, err := adopt.Serve(s.spool, s.name, s.answerSSH); err != nil {
		s.logger.Error("ssh sessions cannot join this shim's jobs", "error", err)
	} else {
		defer stop()
	}
	_ = s.listener.SetDeadline(time.Now().Add(connectTimeout))
	for {
		conn, err := s.listener.AcceptUnix()
		if err != nil {
			return nil // no agent has connected, or finish has closed the listener
		}
		_ = s.listener.SetDeadline(time.Time{})
		if !s.serveConn(conn) {
			return nil
		}
	}
}

func (s *server) syncRecord(attempt spool.Attempt) {
	if err := s.spool.Sync(attempt); err != nil {
		s.logger.Error("job result may not survive a power failure", "error", err)
	}
}

// cleanUp removes the shim's socket, and an unused parent of cgroups.
func (s *server) cleanUp() {
	if s.groups != nil {
		if err := s.groups.Close(); err != nil {
			s.logger.Error("cgroup not removed", "error", err)
		}
	}
	if err := s.spool.DropShim(s.name); err != nil {
		s.logger.Error("socket not removed", "error", err)
	}
}

// handleSignals ends the job when the machine is shut down.
func (s *server) handleSignals() {
	told := make(chan os.Signal, 1)
	signal.Notify(told, unix.SIGTERM, unix.SIGINT, unix.SIGHUP)
	for range told {
		s.mu.Lock()
		j := s.job
		s.mu.Unlock()
		if j != nil {
			j.stop(core.JobReport{State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: "terminated by a shutdown of its node, or a signal to its shim"})
		}
	}
}

// serveConn serves one agent until it is gone, and reports whether a job is left.
func (s *server) serveConn(conn *net.UnixConn) (busy bool) {
	defer conn.Close()
	s.mu.Lock()
	s.conn = conn
	hello := &wire.ShimHello{SetsTimeLimit: true}
	if s.job != nil {
		hello.Running, hello.Share = s.job.attempt.Message(), s.job.share()
		hello.ManagesSteps, hello.Uid = s.job.steps != nil, s.job.info.Spec.UID
	}
	s.send(&wire.ShimNews{Kind: &wire.ShimNews_Hello{Hello: hello}})
	s.sendBacklog(true)
	if s.exit != nil {
		s.send(s.exit)
	}
	s.mu.Unlock()

	in := bufio.NewReader(conn)
	for {
		request := &wire.ShimRequest{}
		if err := (protodelim.UnmarshalOptions{MaxSize: -1}).UnmarshalFrom(in, request); err != nil {
			break
		}
		if err := s.handleRequest(request); err != nil {
			s.logger.Error("request refused", "error", err)
			break
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conn = nil
	return s.job != nil
}

// send writes to the agent if one is connected; the caller holds mu. A later agent finds the job's result in the spool.
func (s *server) send(news *wire.ShimNews) {
	if s.conn == nil {
		return
	}
	if err := writeMessage(s.conn, news); errors.Is(err, proto.Error) {
		s.logger.Error("message to the agent not encoded", "error", err)
		_ = s.conn.Close() // the agent then reads the spool
	}
}

// forwardStepMessages sends the step manager's messages to the agent.
func (s *server) forwardStepMessages() {
	for news := range s.stepMessages {
		s.mu.Lock()
		s.send(news)
		s.mu.Unlock()
	}
}

func (s *server) handleRequest(request *wire.ShimRequest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch kind := request.GetKind().(type) {
	case *wire.ShimRequest_Run:
		if s.job != nil {
			return fmt.Errorf("the shim already runs job %s", s.job.attempt)
		}
		j, err := newJob(kind.Run)
		if err != nil {
			return err
		}
		j.spool = s.spool
		j.members = members{tree: s.processes}
		j.cleaning = &s.cleaning
		j.logger = s.logger
		j.group = func(limits cgroup.Limits) (*cgroup.Group, error) { return s.createCgroup(j.attempt, limits) }
		j.backlog = &backlog{spool: s.spool, attempt: j.attempt, wake: s.unwritten}
		j.exited, j.syncer = s.sendExit, s.syncer
		s.noteBusy()
		j.agent = s.stepMessages
		j.steps, s.job = newSteps(j), j
		go func() { s.finish(j.run()) }()
	case *wire.ShimRequest_End:
		report, err := wire.ToReport(kind.End.GetReport())
		if err != nil {
			return err
		}
		if j := s.job; j != nil && j.attempt == spool.Reported(report) {
			j.exit.Store(kind.End.GetExit())
			go j.stopFor(report, kind.End.GetCause()) // its notice and its signals take a while
		}
	case *wire.ShimRequest_Suspend:
		if j := s.job; j != nil && j.is(kind.Suspend.GetJob(), kind.Suspend.GetAttempt()) {
			j.suspend(kind.Suspend.GetSuspended())
		}
	case *wire.ShimRequest_Move:
		if j := s.job; j != nil && j.is(kind.Move.GetJob().GetJob(), kind.Move.GetJob().GetAttempt()) {
			j.move(kind.Move.GetShare())
		}
	case *wire.ShimRequest_TimeLimit:
		if j := s.job; j != nil && j.is(kind.TimeLimit.GetJob(), kind.TimeLimit.GetAttempt()) {
			j.clock.setOver(time.Duration(kind.TimeLimit.GetOverSeconds()) * time.Second)
			j.clock.setLimit(time.Duration(kind.TimeLimit.GetSeconds()) * time.Second)
		}
	case *wire.ShimRequest_Signal:
		if j := s.job; j != nil && j.is(kind.Signal.GetJob(), kind.Signal.GetAttempt()) {
			if kind.Signal.GetBeginsGrace() {
				j.inGrace.Store(true)
			}
			j.signal(unix.Signal(kind.Signal.GetSignal()), kind.Signal.GetScope())
		}
	case *wire.ShimRequest_Step:
		if j := s.job; j != nil && j.steps != nil && j.is(kind.Step.GetJob(), kind.Step.GetAttempt()) {
			j.steps.Take(kind.Step, j.agent)
		}
	case *wire.ShimRequest_StepQuery:
		go s.answer(s.job, kind.StepQuery)
	case *wire.ShimRequest_LostNodes:
		if j := s.job; j != nil && j.steps != nil && j.is(kind.LostNodes.GetJob(), kind.LostNodes.GetAttempt()) {
			j.steps.SetLostNodes(kind.LostNodes.GetLost())
		}
	case *wire.ShimRequest_StartHost:
		if j := s.job; j != nil && j.is(kind.StartHost.GetJob(), kind.StartHost.GetAttempt()) {
			j.startHost()
		}
	}
	return nil
}

// answer sends the answer to a query about a job, which may be nil.
func (s *server) answer(j *job, query *wire.StepQuery) {
	answer := &wire.StepAnswer{Request: query.GetRequest()}
	switch {
	case j == nil || !j.is(query.GetJob(), query.GetAttempt()):
	case query.GetPaths():
		answer.Waits = j.pathWaits()
	case j.steps != nil:
		answer = j.query(query)
	}
	wire.RepairText(answer)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.send(&wire.ShimNews{Kind: &wire.ShimNews_StepAnswer{StepAnswer: answer}})
}

// createCgroup creates the cgroup of the current job.
func (s *server) createCgroup(attempt spool.Attempt, limits cgroup.Limits) (group *cgroup.Group, err error) {
	if s.groups == nil {
		if s.groups, err = cgroup.Open(s.spool.Dir()); err != nil {
			return nil, err
		}
	}
	return s.groups.Create(cgroupName(attempt, s.name), limits)
}

func (s *server) sendExit(result core.JobReport, status *wire.JobExit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.exit = &wire.ShimNews{Kind: &wire.ShimNews_Exited{Exited: wire.FromReport(result)}, Status: status}
	s.send(s.exit)
}

// finish reports the job's end, and frees the shim for another. While the spool is full, records that are only in
// memory keep it waiting for an agent.
func (s *server) finish(report core.JobReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for spool.IsFull(s.job.backlog.retry()) && !s.agentListens() {
		s.mu.Unlock()
		time.Sleep(backlogRetry)
		s.mu.Lock()
	}
	s.sendBacklog(false)
	s.syncer.schedule(s.job.attempt)
	hasHangingCall := len(s.job.calls.Abandoned())+len(s.job.inspections.Abandoned())+len(s.job.probes.Abandoned()) > 0
	retires := hasHangingCall || !chans.Closed(s.processes.gone())
	s.job, s.exit = nil, nil
	s.noteBusy()
	if s.conn == nil {
		_ = s.listener.Close()
		return
	}
	s.send(&wire.ShimNews{Kind: &wire.ShimNews_Ended{Ended: wire.FromReport(report)}, Retires: retires})
}
