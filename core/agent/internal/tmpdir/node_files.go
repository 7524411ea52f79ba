package tmpdir

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/localsock"
)

// A task's output file below a private directory would be deleted with the job. As in Slurm, it is opened on the node
// instead: the shim does that with the user's rights, and passes the descriptor back.

const (
	maxRequestBytes = 64 << 10
	requestTimeout  = 10 * time.Second
)

// outputRequest is answered with one byte, the errno, and a descriptor if that is 0.
type outputRequest struct {
	Path  []byte
	Flags int // only O_EXCL and O_TRUNC count
	Mode  uint32
}

// OutputSocket returns the path of the shim's socket for the attempt with a record in the spool.
func OutputSocket(record string) string { return PrivateNote(record) + ".sock" }

// OpenOutput is os.OpenFile for a file to which a task's output is appended. record is that of the caller's job.
func OpenOutput(record, path string, flags int, mode fs.FileMode) (*os.File, error) {
	hides := func(dir string) bool { return strings.HasPrefix(filepath.Clean(path), dir+"/") }
	if record == "" || !slices.ContainsFunc(ReadPrivate(record).Dirs, hides) {
		return os.OpenFile(path, flags, mode)
	}
	fd, err := requestOutput(OutputSocket(record), outputRequest{Path: []byte(path), Flags: flags, Mode: uint32(mode)})
	if errors.Is(err, unix.ENODEV) {
		return os.OpenFile(path, flags, mode)
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}

func requestOutput(socket string, request outputRequest) (fd int, _ error) {
	conn, err := localsock.Dial(socket)
	if err != nil {
		return -1, err
	}
	defer conn.Close()
	if err := json.NewEncoder(conn).Encode(request); err != nil {
		return -1, err
	}
	errno, control := make([]byte, 1), make([]byte, unix.CmsgSpace(4))
	_, size, _, _, err := conn.ReadMsgUnix(errno, control)
	if err != nil {
		return -1, err
	}
	if errno[0] != 0 {
		return -1, unix.Errno(errno[0])
	}
	if messages, _ := unix.ParseSocketControlMessage(control[:size]); len(messages) == 1 {
		if fds, _ := unix.ParseUnixRights(&messages[0]); len(fds) == 1 {
			return fds[0], nil
		}
	}
	return -1, unix.EMFILE // the kernel drops a descriptor for which the process has no room
}

// ServeOutput answers one user's requests, one at a time, until the listener is closed. open must use that user's rights.
func ServeOutput(listener *net.UnixListener, uid uint32, open func(path string, flags int, mode uint32) (*os.File, error)) {
	for {
		conn, err := listener.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of descriptors
			time.Sleep(time.Second)
			continue
		}
		if peer, err := localsock.Peer(conn); err == nil && peer.Uid == uid {
			answerOutput(conn, open)
		}
		_ = conn.Close()
	}
}

func answerOutput(conn *net.UnixConn, open func(path string, flags int, mode uint32) (*os.File, error)) {
	_ = conn.SetReadDeadline(time.Now().Add(requestTimeout))
	var request outputRequest
	if json.NewDecoder(io.LimitReader(conn, maxRequestBytes)).Decode(&request) != nil {
		return
	}
	flags := unix.O_WRONLY | unix.O_CREAT | unix.O_APPEND | request.Flags&(unix.O_EXCL|unix.O_TRUNC)
	file, err := open(string(request.Path), flags, request.Mode&0o666)
	if err != nil {
		errno := unix.EACCES
		errors.As(err, &errno)
		_, _ = conn.Write([]byte{byte(errno)}) // the caller reports a missing answer
		return
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() { // a device would bypass the job's cgroup
		_, _ = conn.Write([]byte{byte(unix.ENODEV)})
		return
	}
	_, _, _ = conn.WriteMsgUnix([]byte{0}, unix.UnixRights(int(file.Fd())), nil)
}
