// Package containerlink connects a task to the keeper of its container: the process that holds the container's mounts
// and namespaces (see package container). It is small, so that the process that starts a step's tasks can enter a named
// container itself.
package containerlink

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/localsock"
)

// KeeperName is the command name of a keeper, which leads a session that also has its FUSE processes.
const KeeperName = "rowel-keeper"

// Request is the first message of a task. The only other one is an empty message, when its program has ended.
type Request struct {
	Environment []string
	Dir         string // on the node
	Script      bool   // the program is the job's script
	Quick       bool   // refuse unless the container is ready and there is nothing to print
	Exit        bool   // not a task: the keeper exits without a reply, unless a process is in the container
}

// Reply is a message of the keeper. The first without a note answers the request, and comes with the namespaces.
type Reply struct {
	Note  string // for standard error
	Error string

	Set, Unset []string // changes to the task's environment
	Dir        string
	Script     string // where the job's script is
	Filter     []unix.SockFilter
}

// Dir returns the directory of the keepers within a job's temporary directory.
func Dir(tmp string) string { return filepath.Join(tmp, ".rowel-containers") }

// Hash returns a short file name for a list of texts.
func Hash(texts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", texts))
	return hex.EncodeToString(sum[:12])
}

// Socket returns the path of a keeper's socket. It may be too long to be an address, so use it with package localsock.
func Socket(tmp, key string) string { return filepath.Join(Dir(tmp), key) }

// Dial connects to a keeper.
func Dial(tmp, key string) (*net.UnixConn, error) { return localsock.Dial(Socket(tmp, key)) }

const (
	maxMessageBytes = 64 << 20
	maxFiles        = 8
)

// Send writes a message with open files.
func Send(conn *net.UnixConn, message any, files ...*os.File) error {
	text, err := json.Marshal(message)
	if err != nil {
		return err
	}
	var descriptors []int
	var rights []byte
	for _, file := range files {
		descriptors = append(descriptors, int(file.Fd()))
		rights = unix.UnixRights(descriptors...)
	}
	text = append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...)
	n, _, err := conn.WriteMsgUnix(text, rights, nil)
	if err == nil && n < len(text) {
		_, err = conn.Write(text[n:])
	}
	return err
}

// Receive reads a message. The caller closes the files.
func Receive(conn *net.UnixConn, message any) (files []*os.File, err error) {
	var size [4]byte
	rights := make([]byte, unix.CmsgSpace(4*maxFiles))
	n, rightsBytes, _, _, err := conn.ReadMsgUnix(size[:], rights)
	if err != nil {
		return nil, err
	}
	controls, _ := unix.ParseSocketControlMessage(rights[:rightsBytes])
	for i := range controls {
		descriptors, _ := unix.ParseUnixRights(&controls[i])
		for _, fd := range descriptors {
			files = append(files, os.NewFile(uintptr(fd), "namespace"))
		}
	}
	if _, err = io.ReadFull(conn, size[n:]); err == nil && binary.BigEndian.Uint32(size[:]) > maxMessageBytes {
		err = errors.New("message too large")
	}
	if err == nil {
		text := make([]byte, binary.BigEndian.Uint32(size[:]))
		if _, err = io.ReadFull(conn, text); err == nil {
			err = json.Unmarshal(text, message)
		}
	}
	if err != nil {
		CloseAll(files)
		return nil, err
	}
	return files, nil
}

// CloseAll closes files that were only read.
func CloseAll(files []*os.File) {
	for _, file := range files {
		_ = file.Close()
	}
}
