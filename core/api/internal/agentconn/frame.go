// Package agentconn carries an agent's stream on a connection of its own, after an HTTP/1.1 upgrade of
// AgentService.Connect. It takes a third of the memory and CPU time of an HTTP/2 stream, which matters on a leader with
// thousands of agents. docs/decisions/0020-agent-connections.md describes the protocol.
package agentconn

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// Protocol is the value of the Upgrade header.
const Protocol = "rowel-agent/1"

// A frame is a type, the length of the body as four bytes in network order, and the body. Unknown types are skipped.
const (
	messageFrame   = 0 // an AgentMessage or a ControllerMessage
	keepaliveFrame = 1 // four bytes: the milliseconds within which the controller's next frame follows; then any padding
	endFrame       = 2 // an ending, as JSON
	standbyFrame   = 3 // four bytes: Standbys.Within in milliseconds; then its addresses, separated by spaces

	headerBytes = 5
	bufferBytes = 256 // holds a heartbeat; larger bodies bypass the buffer
)

// The request and some keepalives are padded to more than one Ethernet frame. Otherwise a path with a wrong MTU would
// carry heartbeats, but no job.
const (
	paddingHeader = "Rowel-Padding"
	paddingBytes  = 4000
)

// StandbyHeader asks a follower to upgrade the connection, and to send its first frame once it leads.
const StandbyHeader = "Rowel-Standby"

// Standbys names the controllers to which the leader wants its agents to have standby connections.
type Standbys struct {
	Addresses []string
	Within    time.Duration // each agent connects at a random time within it
}

// ending says why the controller ended a stream.
type ending struct {
	Kind    string `json:"kind"`
	Message string `json:"message"`
}

func encodeFrame(kind byte, body []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body))), body...)
}

func encodeMessage(message proto.Message) ([]byte, error) {
	size := proto.Size(message)
	if size > rpc.MaxMessageBytes {
		return nil, tooLarge(size)
	}
	header := binary.BigEndian.AppendUint32(slices.Grow([]byte{messageFrame}, headerBytes+size), uint32(size))
	return proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(header, message)
}

func encodeEnding(cause error) []byte {
	body, _ := json.Marshal(ending{core.KindOf(cause).String(), cause.Error()}) // strings always encode
	return encodeFrame(endFrame, body)
}

// readFrame returns io.EOF if the stream ends between frames.
func readFrame(in *bufio.Reader) (kind byte, body []byte, err error) {
	var header [headerBytes]byte
	if _, err := io.ReadFull(in, header[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(header[1:])
	if size > rpc.MaxMessageBytes {
		return 0, nil, tooLarge(int(size))
	}
	body = make([]byte, size)
	if _, err = io.ReadFull(in, body); errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return header[0], body, err
}

func decodeMessage(body []byte, into proto.Message) error {
	if err := proto.Unmarshal(body, into); err != nil {
		return core.Errorf(core.Invalid, "decode a message of the agent's stream: %w", err)
	}
	return nil
}

func decodeEnding(body []byte) error {
	var end ending
	if err := json.Unmarshal(body, &end); err != nil {
		return fmt.Errorf("decode why the controller ended the stream: %w", err)
	}
	kind, _ := core.ParseKind(end.Kind)
	return core.Errorf(kind, "%s", end.Message)
}

func tooLarge(size int) error {
	return core.Errorf(core.Exhausted, "message too large: %d bytes, the limit is %d", size, rpc.MaxMessageBytes)
}
