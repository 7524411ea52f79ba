package api

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/api/internal/proxy"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/pki"
)

// AgentSocket describes the Unix sockets on which an agent serves the API to the users of its node.
type AgentSocket struct {
	Node        string
	Controllers []string         // at least one
	Discovered  func() []string  // replaces Controllers, if not nil
	Credentials *pki.Credentials // nil: plaintext

	// Spool is the agent's locked spool directory, which gets the socket for its jobs. It is empty on a login node.
	Spool string
	// Path is the socket for all other processes; empty: where the CLI looks for it.
	Path string
	// JobsOnly leaves out the socket at Path.
	JobsOnly bool
	// Supervised keeps the file at Path after stopping, which makes commands wait for the restart.
	Supervised bool

	Logger hclog.Logger
}

// Start creates the sockets and serves them until stop is called. A compute node runs without the default Path if
// it cannot create it, as when another agent on the machine has it.
func (a AgentSocket) Start() (stop func(), err error) {
	server := proxy.New(proxy.Config{
		Node: a.Node, Controllers: a.Controllers, Discovered: a.Discovered, Credentials: a.Credentials, Logger: a.Logger,
	})
	var listeners []*net.UnixListener
	path := cmp.Or(a.Path, localsock.LoginAgent)
	if a.Spool != "" {
		forJobs, err := listenInSpool(a.Spool)
		if err != nil {
			return nil, fmt.Errorf("create the API socket for jobs: %w", err)
		}
		listeners, path = append(listeners, forJobs), cmp.Or(a.Path, localsock.Agent)
	}
	if a.JobsOnly {
		return server.Start(listeners...), nil
	}
	public, err := listenUnlessTaken(path)
	if err != nil && a.Spool != "" && a.Path == "" {
		a.Logger.Info("only jobs can use this agent's socket; set agent.socket to serve other processes",
			"addr", path, "error", err)
		return server.Start(listeners...), nil
	}
	if err != nil {
		for _, listener := range listeners {
			_ = listener.Close()
		}
		return nil, fmt.Errorf("create socket %s: %w; set agent.socket to another path", path, err)
	}
	a.Logger.Info("serving local users", "addr", path)
	stopServing := server.Start(append(listeners, public)...)
	return func() {
		if !a.Supervised {
			_ = os.Remove(path) // the next agent replaces a leftover
		}
		stopServing()
	}, nil
}

// ShareControllerSocket makes the jobs of the agent with this spool directory use a controller's socket on the same
// machine. It is the alternative to AgentSocket for a cluster in one process.
func ShareControllerSocket(spool, controllerSocket string) error {
	path := localsock.InSpool(spool)
	if err := makePublicDir(filepath.Dir(path)); err != nil {
		return err
	}
	_ = os.Remove(path) // Symlink reports a file that is still there
	return os.Symlink(controllerSocket, path)
}

func listenInSpool(spool string) (*net.UnixListener, error) {
	path := localsock.InSpool(spool)
	if err := makePublicDir(filepath.Dir(path)); err != nil {
		return nil, err
	}
	return localsock.ListenPublic(path)
}

// listenUnlessTaken replaces only a socket that has no listener.
func listenUnlessTaken(path string) (*net.UnixListener, error) {
	if err := makePublicDir(filepath.Dir(path)); err != nil {
		return nil, err
	}
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != fs.ModeSocket {
		return nil, errors.New("the file exists and is not a socket")
	}
	conn, err := localsock.Dial(path)
	if err == nil {
		_ = conn.Close()
		return nil, errors.New("another process is listening on it")
	}
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED) {
		return nil, err
	}
	return localsock.ListenPublic(path)
}

// makePublicDir creates a directory that all users can enter, whatever the umask. An existing one keeps its mode.
func makePublicDir(dir string) error {
	if err := os.Mkdir(dir, 0o755); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return os.Chmod(dir, 0o755)
}
