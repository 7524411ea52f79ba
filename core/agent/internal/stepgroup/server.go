package stepgroup

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Limit returns how many cgroups the steps of a job with some CPUs may have at once. A machine has 65,535 for all jobs.
func Limit(cpus uint32) int { return 128 + 32*int(cpus) }

// Server creates and removes the cgroups of one job's steps.
type Server struct {
	job      cgroupfs.Job
	uid      uint32
	listener *net.UnixListener

	mu       sync.Mutex // guards all below
	closed   bool
	room     int // cgroups that may still be created
	running  map[cgroupfs.Step]bool
	oomKills uint64 // in those that were removed
	repeats  int    // of step IDs
}

// Serve answers the processes of a job's user until Close is called.
func Serve(job cgroupfs.Job, uid uint32, limit int) (*Server, error) {
	listener, err := net.ListenUnix("unixpacket", address(job.Dir))
	if err != nil {
		return nil, fmt.Errorf("socket for the cgroups of steps: %w", err)
	}
	s := &Server{job: job, uid: uid, listener: listener, room: limit, running: map[cgroupfs.Step]bool{}}
	go s.accept()
	return s, nil
}

// Close leaves all cgroups to the caller. It returns the job's kills for lack of memory; see cgroupfs.Job.OOMKills.
func (s *Server) Close() (oomKills uint64) {
	_ = s.listener.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return s.oomKills + s.job.OOMKills()
}

// Tasks returns the processes of the running steps. They get their signals from srun or their host.
func (s *Server) Tasks() (pids []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for step := range s.running {
		pids = append(pids, step.Processes()...)
	}
	return pids
}

func (s *Server) accept() {
	for {
		conn, err := s.listener.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of descriptors: the callers wait in the backlog until steps end
			time.Sleep(100 * time.Millisecond)
			continue
		}
		peer, err := localsock.Peer(conn)
		if err != nil || peer.Uid != s.uid {
			_ = conn.Close()
			continue
		}
		go s.serve(conn, int(peer.Pid))
	}
}

func (s *Server) serve(conn *net.UnixConn, caller int) {
	defer conn.Close()
	packet := make([]byte, requestBytes+1)
	n, _ := conn.Read(packet)
	r, valid := decodeRequest(packet[:max(n, 0)])
	if !valid {
		return
	}
	if r.tasks == 0 {
		if slices.Contains(s.job.Processes(), caller) && s.job.Admit(s.job.Main(), caller) == nil {
			_, _ = conn.Write([]byte(s.job.Main().Path))
		}
		return
	}

	step, err := s.create(r)
	if err != nil {
		return
	}
	_, _ = conn.Write([]byte(step.Path)) // the read notices a caller that is gone
	_, _ = conn.Read(packet)             // until the connection ends
	s.end(step)
}

func size(tasks int) int {
	if tasks == 1 {
		return 1
	}
	return tasks + 1
}

func (s *Server) create(r request) (step cgroupfs.Step, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return step, net.ErrClosed
	}
	tasks := int(r.tasks)
	if size(tasks) > s.room {
		return step, errors.New("too many cgroups")
	}
	name := strconv.FormatUint(uint64(r.step), 10)
	step, err = s.job.CreateStep(name, tasks, r.memoryMiB, int(s.uid))
	if errors.Is(err, os.ErrExist) { // the steps of a job without a manager have no IDs
		s.repeats++
		step, err = s.job.CreateStep(name+"."+strconv.Itoa(s.repeats), tasks, r.memoryMiB, int(s.uid))
	}
	if err != nil {
		return step, err
	}
	s.room -= size(tasks)
	s.running[step] = true
	return step, nil
}

// end removes a step's cgroup. It kills its processes until they are gone or the job has ended.
func (s *Server) end(step cgroupfs.Step) {
	backoff := retry.New(time.Millisecond, 5*time.Second, retry.NoJitter)
	for !s.tryEnd(step) {
		step.Kill()
		time.Sleep(backoff.Next())
	}
}

func (s *Server) tryEnd(step cgroupfs.Step) (done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.running, step)
	return s.closed || s.remove(step)
}

// remove reports whether a step was empty. The caller holds mu.
func (s *Server) remove(step cgroupfs.Step) bool {
	if step.Tasks > 1 && len(step.Processes()) > 0 { // its other tasks' counters must stay
		return false
	}
	kills := step.KillsForOuterLimit()
	if cgroupfs.RemoveTree(step.Path) != nil {
		return false
	}
	s.oomKills += kills
	s.room += size(step.Tasks)
	return true
}
