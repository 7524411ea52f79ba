package pmi

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"

	"github.com/rowelhq/rowel/core/agent/pmix"
)

// Server serves the tasks of one step on one node. Its methods may be called concurrently.
type Server struct {
	step    Step
	kvsName string // names the world in PMI-1 and PMI-2
	peers   Peers
	nodeOf  []uint32 // by rank
	tasks   map[uint32]*task
	store   *store      // nil unless PMI-1 and PMI-2 are served
	pmix    *pmixServer // nil unless PMIx is served
	solo    bool        // see solo.go
	calls   calls
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex // guards the fields below and those of each task
	closed  bool
	aborted bool
}

// task is the state of a local rank.
type task struct {
	session *session // its PMI-1 or PMI-2 connection
	active  bool     // between MPI_Init and MPI_Finalize
}

// Start returns the Server of one node. The caller must Close it.
func Start(step Step, peers Peers) (*Server, error) {
	s, err := newServer(context.Background(), step, peers)
	if err != nil {
		return nil, err
	}
	auto := step.Type == Auto
	s.solo = auto && len(s.nodeOf) == 1
	if step.Type == PMI2 || auto && !s.solo {
		s.store = newStore(s)
	}
	servePMIx := step.Type == PMIx || auto
	if s.solo {
		servePMIx = step.hasOpenMPI4() && pmix.Available(step.Environment)
	}
	if servePMIx && len(s.tasks) > 0 {
		// Under Auto, a node without a loopback interface still runs steps.
		if s.pmix, err = listenPMIx(s); err == nil {
			s.spawn(s.pmix.serve)
		} else if !auto {
			s.cancel()
			return nil, err
		}
	}
	return s, nil
}

func newServer(ctx context.Context, step Step, peers Peers) (*Server, error) {
	if !slices.Contains(types, step.Type) {
		return nil, fmt.Errorf("unknown MPI type %q", step.Type)
	}
	nodeOf, err := step.nodesByRank()
	if err != nil {
		return nil, err
	}
	s := &Server{step: step, kvsName: step.name(), peers: peers, nodeOf: nodeOf, tasks: map[uint32]*task{}}
	for _, rank := range step.Ranks[step.Node] {
		s.tasks[rank] = &task{}
	}
	s.ctx, s.cancel = context.WithCancel(ctx)
	return s, nil
}

// Task returns the variables to add to the environment of a local rank, and the file that it must inherit as
// descriptor 3, or nil. The caller closes the file.
func (s *Server) Task(rank uint32) (variables []string, fd3 *os.File, err error) {
	t := s.tasks[rank]
	if t == nil {
		return nil, nil, fmt.Errorf("rank %d is not on node %s", rank, s.step.Nodes[s.step.Node])
	}
	if s.pmix != nil {
		variables = append(slices.Clip(s.pmix.variables), fmt.Sprint("PMIX_RANK=", rank))
	}
	if s.store == nil {
		return variables, nil, nil
	}
	session, fd3, err := newSession(s, rank)
	if err != nil {
		return nil, nil, err
	}
	s.mu.Lock()
	t.session = session
	s.mu.Unlock()
	if !s.spawn(session.serve) {
		return nil, nil, errors.Join(errors.New("the PMI server is closed"), session.conn.Close(), fd3.Close())
	}
	return append(variables, "PMI_FD=3", "PMI_JOBID="+s.step.name(),
		fmt.Sprint("PMI_RANK=", rank), fmt.Sprint("PMI_SIZE=", len(s.nodeOf))), fd3, nil
}

// Exited records the end of a local rank, and reports whether it initialised MPI and never finalised it. If the rank
// called MPI_Abort, Peers.Abort is called before Exited returns.
func (s *Server) Exited(rank uint32) (unfinished bool) {
	t := s.tasks[rank]
	if t == nil {
		return false
	}
	s.mu.Lock()
	session := t.session
	s.mu.Unlock()
	if session != nil {
		session.drain()
	}
	if s.pmix != nil {
		s.pmix.drain()
	}
	s.mu.Lock()
	unfinished = t.active
	s.mu.Unlock()
	if s.store != nil && !unfinished {
		s.store.leave(rank)
	}
	if s.pmix != nil && !unfinished {
		s.pmix.leave(rank)
	}
	return unfinished
}

// Close releases everything that the Server holds, and waits for its goroutines.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.running.Wait()
	if s.pmix != nil {
		_ = s.pmix.shm.remove()
	}
}

// spawn runs f in a goroutine that Close waits for. It reports false after Close.
func (s *Server) spawn(f func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.running.Go(f)
	}
	return !s.closed
}

func (s *Server) setActive(rank uint32, active bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tasks[rank].active = active
}

// abort ends the step. Only a node's first reason is reported.
func (s *Server) abort(rank uint32, code int, message string) {
	s.mu.Lock()
	first := !s.aborted && s.ctx.Err() == nil
	s.aborted = true
	s.mu.Unlock()
	if first {
		s.peers.Abort(rank, code, message)
	}
}

// abortCalled handles MPI_Abort. The detail may be empty.
func (s *Server) abortCalled(rank uint32, exitCode, detail string) {
	code, err := strconv.Atoi(exitCode)
	if err != nil {
		code = 1
	}
	message := fmt.Sprintf("task %d called MPI_Abort with code %d", rank, code)
	if detail != "" && detail != "N/A" && detail != "abort" { // the placeholders of Open MPI and MPICH
		message += ": " + detail
	}
	if !s.solo {
		s.abort(rank, code, message)
	}
}

// abortMissing ends a step whose other ranks would wait forever for one that has exited.
func (s *Server) abortMissing(rank uint32) {
	s.abort(rank, 1, fmt.Sprintf("task %d exited without joining the MPI world that other tasks are waiting for; "+
		"to run independent MPI programs, start each in a step of one task", rank))
}

// gather is Peers.AllGather, without a round trip if only this node takes part.
func (s *Server) gather(key string, nodes []uint32, data []byte) ([][]byte, error) {
	if len(nodes) == 1 || len(s.step.Nodes) == 1 {
		return [][]byte{data}, nil
	}
	return s.peers.AllGather(s.ctx, key, nodes, data)
}
