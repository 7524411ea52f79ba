package agentconn

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	upgradeTimeout   = 4 * time.Second
	maxResponseBytes = 64 << 10

	// After a timeout, a read is tried once more: if the agent itself was stalled, the data is there.
	secondChance = 100 * time.Millisecond
)

// ErrUnsupported means that the controller, or a proxy before it, did not upgrade the connection.
var ErrUnsupported = errors.New("the connection was not upgraded to " + Protocol + ": a proxy must pass the header Upgrade")

// Refusal is a controller's error in response to the upgrade.
type Refusal struct {
	Kind    core.Kind
	Message string
	Leader  string // its API address, if the controller is a follower that knows it
}

func (r *Refusal) Error() string { return r.Message }

// Client is the agent's end of a stream. One goroutine may send while another receives.
type Client struct {
	// OnStandbys is called by Receive, unless it is nil.
	OnStandbys func(Standbys)

	unbind   func() bool // from the context that closes it
	conn     net.Conn
	in       *bufio.Reader
	patience time.Duration // of each read, 0 once one has timed out; only Receive
	echoing  atomic.Bool   // a padded keepalive is being sent back
}

// Upgrade sends the request on a new connection, which it closes after an error or when ctx is done. The error is
// ErrUnsupported, a *Refusal, or that of the connection. With StandbyHeader it returns only once the controller leads.
func Upgrade(ctx context.Context, conn net.Conn, request *http.Request) (_ *Client, err error) {
	c := &Client{conn: conn, patience: upgradeTimeout}
	c.in = bufio.NewReaderSize(c, bufferBytes)
	c.Bind(ctx)
	defer func() {
		if err != nil && c.unbind() {
			_ = c.CloseResponse()
		}
	}()
	request.Header.Set("Connection", "Upgrade")
	request.Header.Set("Upgrade", Protocol)
	standby := request.Header.Get(StandbyHeader) != ""
	if !standby { // a follower would keep the buffer that it takes
		request.Header.Set(paddingHeader, strings.Repeat("x", paddingBytes))
	}
	if err := request.Write(conn); err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(c.in, request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusSwitchingProtocols && response.Header.Get("Upgrade") == Protocol {
		if standby {
			c.patience = math.MaxInt64 // TCP's keepalives find a lost controller
		}
		// The response or the first keepalive is padded. An agent that cannot receive it must not register.
		kind, body, err := readFrame(c.in)
		if err != nil {
			return nil, err
		}
		if kind != keepaliveFrame {
			return nil, errors.New("the controller's first frame is no keepalive")
		}
		c.keepalive(body)
		return c, nil
	}
	kind, known := core.ParseKind(response.Header.Get(rpc.KindHeader))
	var status struct{ Message string }
	if !known || json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes)).Decode(&status) != nil {
		return nil, ErrUnsupported
	}
	return nil, &Refusal{kind, status.Message, response.Header.Get(rpc.LeaderHeader)}
}

// Bind closes the connection when ctx is done, instead of when the previous context is.
func (c *Client) Bind(ctx context.Context) {
	if c.unbind != nil {
		c.unbind()
	}
	c.unbind = context.AfterFunc(ctx, func() { _ = c.CloseResponse() })
}

// ElectionWait returns how long an election, and the invitation of all agents, may still take after Receive has failed.
// That is minKeepalive in a small cluster, and nothing after a timeout, which has outlasted the election.
func (c *Client) ElectionWait() time.Duration {
	return max(0, min(maxKeepalive, 2*c.patience-3*minKeepalive))
}

// Read is for the buffer of Receive, and fails once the controller has been silent for too long.
func (c *Client) Read(p []byte) (n int, err error) {
	for _, patience := range [...]time.Duration{c.patience, secondChance} {
		_ = c.conn.SetReadDeadline(time.Now().Add(patience))
		if n, err = c.conn.Read(p); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
	}
	defer func() { c.patience = 0 }()
	return 0, core.Errorf(core.Unavailable, "timed out: the controller sent nothing for %v", c.patience)
}

// Send sends one message. io.EOF means that the stream has ended, and that Receive returns why.
func (c *Client) Send(message *wire.AgentMessage) error {
	frame, err := encodeMessage(message)
	if err != nil {
		wire.RepairText(message) // it quotes file names, programs and the kernel
		frame, err = encodeMessage(message)
	}
	if err != nil {
		return err
	}
	if _, err := c.conn.Write(frame); err != nil {
		return io.EOF
	}
	return nil
}

// Receive returns the next message, or why the stream ended. It fails after twice the keepalive interval of silence.
func (c *Client) Receive() (*wire.ControllerMessage, error) {
	for {
		kind, body, err := readFrame(c.in)
		switch {
		case err != nil:
			return nil, core.Errorf(core.Unavailable, "connection to the controller lost: %w", err)
		case kind == messageFrame:
			message := new(wire.ControllerMessage)
			return message, decodeMessage(body, message)
		case kind == keepaliveFrame:
			c.keepalive(body)
		case kind == standbyFrame && len(body) >= 4 && c.OnStandbys != nil:
			c.OnStandbys(Standbys{strings.Fields(string(body[4:])), time.Duration(binary.BigEndian.Uint32(body)) * time.Millisecond})
		case kind == endFrame:
			return nil, decodeEnding(body)
		}
	}
}

// keepalive takes the controller's interval. It sends a padded keepalive back, so that the connection fails if large packets
// do not reach the controller.
func (c *Client) keepalive(body []byte) {
	if len(body) >= 4 {
		c.patience = 2 * time.Duration(binary.BigEndian.Uint32(body)) * time.Millisecond
	}
	if len(body) <= 4 || c.echoing.Swap(true) {
		return
	}
	rpc.LimitUnacknowledged(c.conn, c.patience)
	go func() { // ends with the connection
		defer c.echoing.Store(false)
		_, _ = c.conn.Write(encodeFrame(keepaliveFrame, body)) // Receive fails too
	}()
}

// CloseRequest tells the controller that no further message follows.
func (c *Client) CloseRequest() error {
	if conn, ok := c.conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return nil
}

// CloseResponse closes the connection.
func (c *Client) CloseResponse() error { return closeNow(c.conn) }
