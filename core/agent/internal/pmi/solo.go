package pmi

import (
	"context"
	"fmt"
	"net"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/pmix"
)

// A step of one task under Auto is "solo". Its task is often a script that runs several MPI programs, and each must
// behave as it does outside a step: as a world of one rank, whose failure does not end the step.
//
// Most MPI libraries need no server for that, and then the step has none. Open MPI 4, however, refuses to start without
// PMIx when SLURM_STEP_ID is set. Where it is installed, the step serves PMIx, and PMI-1 on the same port, because newer
// versions of MPICH refuse to start alone when they see PMIx's variables.

// hasOpenMPI4 looks for Open MPI 4's daemon.
func (s Step) hasOpenMPI4() bool { return pmix.OnPath(s.Environment, "orted") }

// Omitted returns the names of the variables that the tasks must not have.
func (s *Server) Omitted() []string {
	if s.solo && s.pmix == nil && s.step.hasOpenMPI4() {
		return []string{"SLURM_STEP_ID"}
	}
	return nil
}

// serveSolo gives one program a Server of its own, until the program disconnects.
func (p *pmixServer) serveSolo(conn *net.TCPConn) {
	s := p.server
	if !s.spawn(func() {
		defer conn.Close()
		defer context.AfterFunc(s.ctx, func() { _ = conn.Close() })()
		world, _ := newServer(s.ctx, s.step, s.peers) // the step is valid
		defer world.Close()
		world.solo = true
		switch first := peek(conn); first {
		case "":
		case "c": // of "cmd="
			file, err := conn.File()
			if err != nil {
				p.fail(err)
				return
			}
			world.kvsName += fmt.Sprint(".", conn.RemoteAddr().(*net.TCPAddr).Port) // MPICH names files after it
			world.store = newStore(world)
			(&session{server: world, conn: file, done: make(chan struct{})}).serve()
		default:
			world.pmix = newPMIx(world)
			world.pmix.program = p.program
			world.pmix.admit(conn)
			awaitDisconnect(conn)
		}
	}) {
		_ = conn.Close()
	}
}

// peek waits for the first byte and leaves it in the socket. It returns "" if there is none.
func peek(conn *net.TCPConn) (first string) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool {
			var data [1]byte
			n, _, err := unix.Recvfrom(int(fd), data[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
			first = string(data[:max(n, 0)])
			return err != unix.EAGAIN
		})
	}
	return first
}

// awaitDisconnect reads nothing from the connection.
func awaitDisconnect(conn *net.TCPConn) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool {
			ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
			return ready > 0
		})
	}
}
