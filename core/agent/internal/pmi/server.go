package pmi

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
)

// Server serves the tasks of one step on one node. Its methods may be called concurrently.
type Server struct {
	step    Step
	peers   Peers
	nodeOf  []uint32 // by rank
	tasks   map[uint32]*task
	store   *store // nil unless PMI-1 and PMI-2 are served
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
	exited  bool
}

// Start returns the Server of one node. The caller must Close it.
func Start(step Step, peers Peers) (*Server, error) {
	var err error
	if step.Type, err = ParseType(step.Type); err != nil {
		return nil, err
	}
	s := &Server{step: step, peers: peers, tasks: map[uint32]*task{}}
	if s.nodeOf, err = step.nodesByRank(); err != nil {
		return nil, err
	}
	if step.Type == PMIx {
		return nil, errors.New("PMIx is not available")
	}
	for _, rank := range step.Ranks[step.Node] {
		s.tasks[rank] = &task{}
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if step.Type == PMI2 || step.Type == Auto && len(s.nodeOf) > 1 {
		s.store = newStore(s)
	}
	return s, nil
}

// Task returns the variables to add to the environment of a local rank, and the file that it must inherit as
// descriptor 3, or nil. The caller closes the file.
func (s *Server) Task(rank uint32) (variables []string, fd3 *os.File, err error) {
	t := s.tasks[rank]
	if t == nil {
		return nil, nil, fmt.Errorf("rank %d is not on node %s", rank, s.step.Nodes[s.step.Node])
	}
	if s.step.Type == Auto && len(s.nodeOf) == 1 {
		// A single task needs no server, and without one it can run any number of MPI programs. Open MPI 4 refuses to
		// start alone in a step unless its Slurm detection is off.
		return s.unlessSet("OMPI_MCA_schizo", "^slurm"), nil, nil
	}
	if s.store == nil {
		return nil, nil, nil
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
	s.mu.Lock()
	t.exited, unfinished = true, t.active
	s.mu.Unlock()
	if s.store != nil && !unfinished {
		s.store.leave(rank)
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
	first := !s.aborted && !s.closed
	s.aborted = true
	s.mu.Unlock()
	if first {
		s.peers.Abort(rank, code, message)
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

// unlessSet returns a variable for the tasks, or nothing if the user has set it.
func (s *Server) unlessSet(name, value string) []string {
	if _, set := lookupEnv(s.step.Environment, name); set {
		return nil
	}
	return []string{name + "=" + value}
}
