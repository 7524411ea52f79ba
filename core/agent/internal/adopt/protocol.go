// Package adopt admits ssh sessions to a node and makes them part of a job.
//
// pam_exec runs a Login as root. It calls the sockets in the spool's ssh directory: one for each shim, which adopts
// sessions into its job even while the agent is down, and one for the agent, which knows the jobs that have no process
// on the node yet and can reach their other nodes.
package adopt

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/owner"
)

// AgentSocket is the name of the agent's socket. The others have the names of their shims.
const AgentSocket = "agent"

const (
	callTimeout     = 10 * time.Second
	maxMessageBytes = 16 << 20
)

// Op is the kind of a Request.
type Op string

// The operations. All concern only the jobs of the request's user.
const (
	OpList  Op = "list"  // list the jobs
	OpAdopt Op = "adopt" // a shim adopts the process; the agent starts a shim for the job
	OpTrace Op = "trace" // did the job open the connection? A shim checks its processes, the agent the job's other nodes
)

// Request is sent as JSON, one on each connection. Shims outlive upgrades, so the messages may only gain fields.
type Request struct {
	Op         Op
	UID        uint32
	User       string // with OpList; empty from a login of 0.7.0
	Job        Job
	Process    procfs.Stat // to adopt; it must be the caller's parent
	Connection string      // as in SSH_CONNECTION
}

// IsOwner reports whether a job is of the user who logs in. The other operations concern a job that OpList has returned.
func (r Request) IsOwner(job *core.JobSpec, aliases owner.Aliases) bool {
	return job.BelongsTo(r.UID, cmp.Or(r.User, job.User), aliases)
}

// Reply answers a Request.
type Reply struct {
	Jobs      []Job
	Node      string   // the agent's
	Partial   bool     // the agent is not told of its jobs, because direct links are off
	Variables []string // of an adopted session; nil: the job is not ready, try again
	Owns      bool     // the job opened the connection
	Error     string
}

// Job is an attempt that has resources on the node.
type Job struct {
	Attempt spool.Attempt
	Started time.Time
	Nodes   []string
	Closed  bool // suspended or ending

	socket string // that listed it
}

// JobOf describes a job that has started.
func JobOf(job *core.Job, closed bool) Job {
	j := Job{Attempt: spool.Attempt{Job: job.ID, Number: job.Attempt}, Started: job.StartedAt, Closed: closed}
	j.Nodes = append(j.Nodes, job.NodeNames()...)
	return j
}

// Serve answers root's requests on a socket until stop is called. It serves nothing in a process of another user,
// which could not end a session.
func Serve(s *spool.Spool, name string, answer func(Request) Reply) (stop func(), err error) {
	if os.Geteuid() != 0 {
		return func() {}, nil
	}
	path := filepath.Join(s.SSHDir(), name)
	_ = os.Remove(path) // of a killed agent; Listen reports a failure
	listener, err := localsock.Listen(path)
	if err != nil {
		return nil, err
	}
	var tasks sync.WaitGroup
	tasks.Go(func() {
		for {
			switch conn, err := listener.AcceptUnix(); {
			case errors.Is(err, net.ErrClosed):
				return
			case err != nil: // out of descriptors
				time.Sleep(pollInterval)
			default:
				tasks.Go(func() { serveCall(conn, answer) })
			}
		}
	})
	return func() {
		_, _ = listener.Close(), os.Remove(path) // callers skip a dead socket
		tasks.Wait()
	}, nil
}

func serveCall(conn *net.UnixConn, answer func(Request) Reply) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(callTimeout))
	var request Request
	peer, err := localsock.Peer(conn)
	if err != nil || peer.Uid != 0 || json.NewDecoder(io.LimitReader(conn, maxMessageBytes)).Decode(&request) != nil {
		return
	}
	reply := Reply{Error: "permission denied: only the caller's parent process can be adopted, in the agent's PID namespace"}
	if request.Op != OpAdopt || isParent(request.Process, int(peer.Pid)) {
		reply = answer(request)
	}
	_ = json.NewEncoder(conn).Encode(reply) // the caller reports a missing reply
}

func isParent(parent procfs.Stat, pid int) bool {
	child, err := procfs.Read(pid)
	return err == nil && child.Parent == parent.PID && parent.PID > 1 && isAlive(parent)
}

func isAlive(process procfs.Stat) bool {
	now, err := procfs.Read(process.PID)
	return err == nil && now.Start == process.Start && now.Alive()
}

// Call sends a request to a socket. It returns an error only if there is no reply.
func Call(ctx context.Context, s *spool.Spool, name string, request Request) (reply Reply, err error) {
	conn, err := localsock.Dial(filepath.Join(s.SSHDir(), name))
	if err != nil {
		return reply, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_ = conn.SetDeadline(time.Now().Add(callTimeout))
	if err = json.NewEncoder(conn).Encode(request); err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxMessageBytes)).Decode(&reply)
	}
	return reply, err
}

// callShims returns the replies of the shims that answer, by name.
func callShims(ctx context.Context, s *spool.Spool, request Request) (map[string]Reply, error) {
	names, err := s.Shims()
	replies := map[string]Reply{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, name := range names {
		calls.Go(func() {
			if reply, err := Call(ctx, s, name, request); err == nil {
				mu.Lock()
				defer mu.Unlock()
				replies[name] = reply
			}
		})
	}
	calls.Wait()
	return replies, err
}
