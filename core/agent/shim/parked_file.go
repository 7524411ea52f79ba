package shim

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// parkedFile is an open file without a descriptor: it waits in the queue of a socket.
//
// A child of the shim inherits all its descriptors and closes them, and each close waits for the file's server. So the shim
// parks the job's files, or it could start no step host while that server hangs.
type parkedFile struct {
	name   string
	socket *os.File
}

func park(file *os.File) (*parkedFile, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(pair[0])
	p := &parkedFile{name: file.Name(), socket: os.NewFile(uintptr(pair[1]), "parked file")}
	if err := unix.Sendmsg(pair[0], []byte{0}, unix.UnixRights(int(file.Fd())), nil, 0); err != nil {
		return nil, errors.Join(err, p.socket.Close())
	}
	return p, nil
}

// open returns a new descriptor of the file.
func (p *parkedFile) open() (*os.File, error) {
	raw, err := p.socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	control := make([]byte, unix.CmsgSpace(4))
	var size int
	closed := raw.Control(func(fd uintptr) {
		_, size, _, _, err = unix.Recvmsg(int(fd), make([]byte, 1), control, unix.MSG_PEEK|unix.MSG_DONTWAIT|unix.MSG_CMSG_CLOEXEC)
	})
	if err := errors.Join(closed, err); err != nil {
		return nil, err
	}
	messages, err := unix.ParseSocketControlMessage(control[:size])
	if err != nil || len(messages) != 1 {
		return nil, &fs.PathError{Op: "open", Path: p.name, Err: unix.EMFILE}
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fds[0]), p.name), nil
}

func (p *parkedFile) write(text string) error {
	file, err := p.open()
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}

// close returns an error in writing that the file system has kept until now.
func (p *parkedFile) close() error {
	file, err := p.open()
	_ = p.socket.Close()
	if err != nil {
		return nil // nothing is known
	}
	return file.Close()
}

// keepOnlyPath turns a descriptor into one with O_PATH, which serves for stat, and whose close waits for nothing.
func keepOnlyPath(file *os.File) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) {
		var path int
		path, err = unix.Open("/proc/self/fd/"+strconv.Itoa(int(fd)), unix.O_PATH|unix.O_CLOEXEC, 0)
		if err == nil {
			err = errors.Join(unix.Dup3(path, int(fd), unix.O_CLOEXEC), unix.Close(path))
		}
	})
	return errors.Join(closed, err)
}

// parkFiles parks the regular files of a command that has started. One for which that fails stays as it is.
func (j *job) parkFiles(c command) map[*os.File]*parkedFile {
	all := map[*os.File]*parkedFile{}
	for _, file := range slices.Compact([]*os.File{c.stdin, c.stdout, c.stderr}) {
		if info, err := statCached(file); err != nil || info.Mode&unix.S_IFMT != unix.S_IFREG {
			continue
		}
		parked, err := park(file)
		if err != nil {
			continue
		}
		all[file] = parked
		_ = j.briefly().Do(file.Name(), func() error { return keepOnlyPath(file) })
	}
	return all
}
