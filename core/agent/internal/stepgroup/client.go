// Package stepgroup gives each step a cgroup below its job's. Tasks are started by srun or a host, which have only the
// user's rights, so these ask the job's shim.
//
// The shim listens on an abstract socket that has the name of the job's cgroup. A step's cgroup lasts as long as its
// connection, so the tasks of an srun that was killed are killed too.
package stepgroup

import (
	"encoding/binary"
	"errors"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// request is the first packet of a connection. The answer is the path of a cgroup, and a refusal closes the connection.
type request struct {
	step      uint32
	tasks     uint32 // 0: move the caller out of its step
	memoryMiB uint64 // 0: only the job's limit applies
}

const requestBytes = 16

func (r request) encode() []byte {
	data := binary.LittleEndian.AppendUint32(nil, r.step)
	data = binary.LittleEndian.AppendUint32(data, r.tasks)
	return binary.LittleEndian.AppendUint64(data, r.memoryMiB)
}

func decodeRequest(data []byte) (r request, valid bool) {
	if len(data) != requestBytes {
		return r, false
	}
	r.step = binary.LittleEndian.Uint32(data)
	r.tasks = binary.LittleEndian.Uint32(data[4:])
	r.memoryMiB = binary.LittleEndian.Uint64(data[8:])
	const maxMiB = 1 << 40
	return r, r.memoryMiB <= maxMiB
}

func address(job cgroupfs.Dir) *net.UnixAddr {
	return &net.UnixAddr{Net: "unixpacket", Name: "@" + filepath.Base(job.Path)}
}

// Lease is the cgroup of a step that is running.
type Lease struct {
	cgroupfs.Step
	conn *net.UnixConn
}

// Open returns the cgroup for a step of this process's job. It returns nil if the job has no cgroup, its shim is older or
// refuses, or a container hides the cgroup.
func Open(step uint32, tasks int, memoryMiB uint64) *Lease {
	dir, conn, err := ask(request{step: step, tasks: uint32(tasks), memoryMiB: memoryMiB})
	if err != nil {
		return nil
	}
	l := &Lease{Step: cgroupfs.Step{Dir: dir, Tasks: tasks}, conn: conn}
	if unix.Access(l.Task(0).JoinFile(), unix.W_OK) != nil {
		l.Close()
		return nil
	}
	return l
}

// Close ends the step. The shim kills its remaining processes.
func (l *Lease) Close() { _ = l.conn.Close() }

// LeaveStep moves this process out of its step, so that it lasts until the job ends. Its present children stay.
func LeaveStep() {
	if _, conn, err := ask(request{}); err == nil {
		_ = conn.Close()
	}
}

func ask(r request) (dir cgroupfs.Dir, _ *net.UnixConn, _ error) {
	job := cgroupfs.JobOf("self")
	if job.Path == "" {
		return dir, nil, os.ErrNotExist
	}
	conn, err := net.DialUnix("unixpacket", nil, address(job.Dir))
	if err != nil {
		return dir, nil, err
	}
	path, err := exchange(conn, r)
	if err != nil {
		return dir, nil, errors.Join(err, conn.Close())
	}
	return cgroupfs.Dir{Path: path, Unified: job.Unified}, conn, nil
}

func exchange(conn *net.UnixConn, r request) (path string, _ error) {
	peer, err := localsock.Peer(conn)
	if err != nil {
		return "", err
	}
	isShim := peer.Uid == 0 || int(peer.Uid) == os.Geteuid() // under an older shim, any user could have the socket's name
	if !isShim && r.tasks > 0 {                              // a keeper's user namespace hides root, and it reads no answer
		return "", os.ErrPermission
	}
	if _, err := conn.Write(r.encode()); err != nil {
		return "", err
	}
	answer := make([]byte, unix.PathMax)
	n, err := conn.Read(answer)
	if err != nil {
		return "", err
	}
	return string(answer[:n]), nil
}
