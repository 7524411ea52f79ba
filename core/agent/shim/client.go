package shim

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/wire"
)

// processName is what ps shows of a shim.
const processName = localsock.ShimName

// Client is an agent's connection to one shim.
type Client struct {
	spool   *spool.Spool
	name    string
	conn    *net.UnixConn
	in      *bufio.Reader
	process *os.Process   // nil: another agent's child
	running spool.Attempt // when it was called; zero: none
	hello   *wire.ShimHello

	setsTimeLimit bool
	retires       bool // see Reusable

	sending sync.Mutex // one message at a time goes out
}

// Start starts a shim as the given program with its first arguments, which must call
// Serve with those that follow.
func Start(command []string, s *spool.Spool, name string) (*Client, error) {
	var listener *net.UnixListener
	err := s.WithRoom(func() (err error) {
		listener, err = localsock.Listen(filepath.Join(s.ShimDir(), name))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create shim socket: %w", err)
	}
	defer listener.Close()
	file, err := listener.File()
	if err != nil {
		return nil, fmt.Errorf("create shim socket: %w", err)
	}
	defer file.Close()
	log, err := os.OpenFile(filepath.Join(s.ShimDir(), "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open shim log: %w", err)
	}
	defer log.Close()
	cmd := exec.Command(command[0], append(command[1:len(command):len(command)], s.Dir(), name)...)
	cmd.Args[0] = processName
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", log, log
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1") // it mostly waits: more would look for work in vain
	cmd.ExtraFiles = []*os.File{file}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // what ends the agent does not reach it
	// The call is queued before the shim starts, so the shim does not give up on an agent that hangs in between.
	conn, err := localsock.Dial(filepath.Join(s.ShimDir(), name))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("connect to shim %s: %w", name, err), os.Remove(filepath.Join(s.ShimDir(), name)))
	}
	if err := withShimSlack(cmd.Start); err != nil {
		return nil, errors.Join(fmt.Errorf("start a shim: %w", err), conn.Close(), os.Remove(filepath.Join(s.ShimDir(), name)))
	}
	c, err := handshake(s, name, conn)
	if err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return nil, errors.Join(err, os.Remove(filepath.Join(s.ShimDir(), name)))
	}
	c.process = cmd.Process
	return c, nil
}

// IsProcess reports whether a process is a shim.
func IsProcess(pid int) bool {
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)) // it may have exited
	return string(name) == processName+"\n"
}

// Call connects to a shim that runs. The error is ECONNREFUSED if it is dead.
func Call(s *spool.Spool, name string) (*Client, error) {
	conn, err := localsock.Dial(filepath.Join(s.ShimDir(), name))
	if err != nil {
		return nil, fmt.Errorf("connect to shim %s: %w", name, err)
	}
	return handshake(s, name, conn)
}

// handshake reads a shim's hello. It closes conn if there is none.
func handshake(s *spool.Spool, name string, conn *net.UnixConn) (*Client, error) {
	reader := &helloReader{conn: conn}
	c := &Client{spool: s, name: name, conn: conn, in: bufio.NewReader(reader)}
	news, err := c.next()
	if err != nil || news.GetHello() == nil {
		_ = conn.Close()
		return nil, fmt.Errorf("handshake with shim %s: %w", name, err)
	}
	reader.end()
	c.setsTimeLimit = news.GetHello().GetSetsTimeLimit()
	if running := news.GetHello().GetRunning(); running != nil {
		c.running, c.hello = spool.ToAttempt(running), news.GetHello()
	}
	return c, nil
}

// Running returns the attempt that the shim owned when it was called, and what that has
// of the node.
func (c *Client) Running() (attempt spool.Attempt, share *wire.Share, busy bool) {
	return c.running, c.hello.GetShare(), c.running != spool.Attempt{}
}

// Name returns the name of the shim's sockets.
func (c *Client) Name() string { return c.name }

// Run hands over a job. Await tells how it ended.
func (c *Client) Run(order *wire.RunJob) error {
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_Run{Run: order}})
}

// End tells a job to end. Its report will be the given one with the exit status added,
// unless it was told before.
func (c *Client) End(report core.JobReport) error {
	return c.EndFor(report, wire.KillCause_KILL_CAUSE_UNSPECIFIED)
}

// EndFor is End with the cause for the notice in the job's output.
func (c *Client) EndFor(report core.JobReport, cause wire.KillCause) error {
	return c.EndAfter(report, cause, nil)
}

// EndAfter is EndFor for a host, whose epilog is told how the job has exited on its first node.
func (c *Client) EndAfter(report core.JobReport, cause wire.KillCause, exit *wire.JobExit) error {
	end := &wire.EndJob{Report: wire.FromReport(report), Cause: cause, Exit: exit}
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_End{End: end}})
}

// SetsTimeLimit reports whether the shim obeys SetTimeLimit. Older ones ignore it.
func (c *Client) SetsTimeLimit() bool { return c.setsTimeLimit }

// SetTimeLimit replaces a job's time limit. It may be repeated.
func (c *Client) SetTimeLimit(order *wire.SetTimeLimit) error {
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_TimeLimit{TimeLimit: order}})
}

// Suspend stops a job's processes or lets them run on. It may be repeated.
func (c *Client) Suspend(order *wire.SuspendJob) error {
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_Suspend{Suspend: order}})
}

// Signal sends a signal to a job's processes.
func (c *Client) Signal(order *wire.SignalJob) error {
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_Signal{Signal: order}})
}

// ManagesSteps reports whether the job that Running returns has a step manager in the shim, and whose job it is.
func (c *Client) ManagesSteps() (uid uint32, manages bool) {
	return c.hello.GetUid(), c.hello.GetManagesSteps()
}

// PostStep passes a message to the job's step manager.
func (c *Client) PostStep(m *wire.StepMessage) error {
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_Step{Step: m}})
}

// QuerySteps asks the job's step manager. Follow gets the answer.
func (c *Client) QuerySteps(query *wire.StepQuery) error {
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_StepQuery{StepQuery: query}})
}

// SetLostNodes replaces the step manager's list of lost nodes. Shims of older versions ignore it.
func (c *Client) SetLostNodes(attempt spool.Attempt, lost []*wire.LostNode) error {
	news := &wire.StepJob{Job: uint64(attempt.Job), Attempt: attempt.Number, Lost: lost}
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_LostNodes{LostNodes: news}})
}

// StartHost starts a step host beside the job's script, unless one runs.
func (c *Client) StartHost(attempt spool.Attempt) error {
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_StartHost{StartHost: attempt.Message()}})
}

func (c *Client) send(request *wire.ShimRequest) error {
	c.sending.Lock()
	defer c.sending.Unlock()
	if err := writeMessage(c.conn, request); err != nil {
		return fmt.Errorf("send to a shim: %w", err)
	}
	return nil
}

// writeMessage is protodelim.MarshalTo with one write instead of two, each of which would wake the reader.
func writeMessage(conn *net.UnixConn, m proto.Message) error {
	size := proto.Size(m)
	data := binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64+size), uint64(size))
	data, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(data, m)
	if err == nil {
		_, err = conn.Write(data)
	}
	return err
}

func (c *Client) next() (*wire.ShimNews, error) {
	news := &wire.ShimNews{}
	return news, protodelim.UnmarshalOptions{MaxSize: -1}.UnmarshalFrom(c.in, news)
}

// Await blocks until the job has ended. An error means that the shim was lost, or that
// Leave was called; the end may be in the spool all the same.
func (c *Client) Await() (core.JobReport, error) { return c.Follow(func(*wire.ShimNews) {}) }

// Follow is Await, and passes all other news of the job to each.
func (c *Client) Follow(each func(*wire.ShimNews)) (core.JobReport, error) {
	for {
		news, err := c.next()
		if err != nil {
			return core.JobReport{}, fmt.Errorf("connection to the shim lost: %w", err)
		}
		if ended := news.GetEnded(); ended != nil {
			c.retires = news.GetRetires() || ended.GetDrain() != ""
			return wire.ToReport(ended)
		}
		each(news)
	}
}

// Reusable reports whether the shim may get another job after the one that has ended. It may not with processes that it
// could not kill, or with a call that hangs.
func (c *Client) Reusable() bool { return !c.retires }

// Dismiss ends a shim that owns no job, or takes note that it is dead. It waits only briefly for the exit.
func (c *Client) Dismiss() {
	select {
	case <-c.Abandon():
	case <-time.After(killTimeout):
	}
}

// Abandon is Dismiss without the wait. The channel is closed when the shim has exited, or at once for another agent's.
func (c *Client) Abandon() <-chan struct{} {
	_ = c.conn.Close()
	_ = c.spool.DropShim(c.name) // the shim may have done so
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		if c.process != nil {
			_, _ = c.process.Wait()
		}
	}()
	return exited
}

// Leave goes away from a shim whose job runs on. It may be called from any goroutine and
// makes Await return.
func (c *Client) Leave() {
	_ = c.conn.CloseRead() // a child that is being started still holds the descriptor
	_ = c.conn.Close()
}
