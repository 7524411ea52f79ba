package client

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// agentRestart is how long to wait for an agent that has left its socket behind.
const agentRestart = 2 * time.Second

// LocalAddress returns the address of a Unix socket on this machine, where the caller needs no credential. It prefers
// a running controller's, then that of the agent that runs the calling job, then a login or compute node's agent. It
// needs no environment variable, but a controller's own commands get that controller's socket. Without any socket it returns an Unavailable error.
func LocalAddress() (string, error) {
	daemon := os.Getenv(localsock.DaemonVariable)
	if filepath.Base(daemon) == filepath.Base(localsock.Controller) { // its data directory need not be the default
		return "unix:" + daemon, nil
	}
	return findSocket(localsock.Controller, cmp.Or(daemon, jobSocket()), localsock.LoginAgent, localsock.Agent)
}

func findSocket(controller, job string, agents ...string) (string, error) {
	agents = slices.DeleteFunc(agents, func(path string) bool { return !exists(path) })
	if exists(controller) && (len(agents) == 0 && !exists(job) || accepts(controller)) {
		return "unix:" + controller, nil
	}
	if exists(job) { // even while it restarts: another agent would not know the job
		return "unix:" + job, nil
	}
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		if i := slices.IndexFunc(agents, accepts); i >= 0 {
			return "unix:" + agents[i], nil
		}
		if onThisMachine(controller) {
			return "unix:" + controller, nil
		}
		if len(agents) == 0 {
			return "", core.Errorf(core.Unavailable, `not authenticated: no agent or controller runs on this machine; `+
				`use a login node, run "rowel login", set ROWEL_ADDR, or start a cluster with "rowel dev"`)
		}
		if time.Since(start) > agentRestart {
			return "", core.Errorf(core.Unavailable,
				`not authenticated: no agent answers at %s; start rowel-agent or run "rowel login"`, agents[0])
		}
	}
}

// WithAgentFallback is for addresses that a job may have inherited from the machine where it was submitted. Inside a
// job, the client uses the job's agent instead if they are sockets of another machine, or require TLS and the client
// has no credential. Outside a job it has no effect.
func WithAgentFallback() Option {
	return func(o *rpc.Options) {
		record := os.Getenv(localsock.RecordVariable)
		if record == "" {
			return
		}
		paths := []string{localsock.OfRecord(record), localsock.Agent} // a container has only the second
		if i := slices.IndexFunc(paths, exists); i >= 0 {
			o.Fallback = "unix:" + paths[i]
		}
	}
}

// mayWorkHere reports whether an address is anything but the socket of another machine.
func mayWorkHere(address string) bool {
	path, isSocket := strings.CutPrefix(strings.TrimSpace(address), "unix:")
	return !isSocket || onThisMachine(path)
}

// onThisMachine reports whether a socket exists, or is in the data directory of a controller that may be restarting.
func onThisMachine(socket string) bool {
	return exists(socket) || exists(filepath.Join(filepath.Dir(socket), "raft"))
}

// jobSocket returns the socket for the job that this process belongs to, or "".
func jobSocket() string {
	if record := os.Getenv(localsock.RecordVariable); record != "" {
		return localsock.OfRecord(record)
	}
	if spool := localsock.ShimSpool("/proc", os.Getppid()); spool != "" {
		return localsock.InSpool(spool)
	}
	return ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func accepts(socket string) bool {
	conn, err := rpc.DialUnix(context.Background(), socket)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}
