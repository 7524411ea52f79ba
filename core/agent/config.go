package agent

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/wire"
)

// DefaultKillWait is how long a job that was told to end has before it is killed.
const DefaultKillWait = 30 * time.Second

// Config describes a node and its controllers.
type Config struct {
	NodeName    string            // as core.ValidateNodeName wants it
	Controllers []string          // API addresses, "host:port" or "unix:/path"; any order
	Discovery   Discovery         // nil: only Controllers are used
	Labels      map[string]string // told to the controller as they are
	SpoolDir    string            // absolute; made if missing; one agent at a time
	Capacity    core.Resources    // a field that is 0 is measured; without Gres the GPUs are counted
	NoGres      bool              // offer no generic resources, whatever there is
	TmpDir      string            // absolute, for the temporary directories of jobs; empty: in the spool
	Groups      GroupUse
	MaxProcs    uint64 // processes and threads of one job; 0: any number
	MaxOutput   uint64 // bytes of output in the spool: of one file, and of all that jobs have left; 0: any
	Hooks       Hooks
	KillWait    time.Duration // from SIGTERM to SIGKILL; 0: DefaultKillWait
	EndJobs     bool          // when the agent stops; else they run on for the next one
	Shim        []string      // what starts a shim: a program with its first arguments
	Host        []string      // what runs a job's tasks for callers on other nodes, as the job's user
	Container   []string      // what runs a program in the image that its job asks for
	Version     string        // of this program, for status

	// LeanShim, if set, is called before each shim starts. A result other than nil is used in place of Shim.
	LeanShim func() []string

	// SharedSettings is nil unless the agent follows them.
	SharedSettings SharedSettings

	// UnkillableTimeout is how long processes may survive SIGKILL before the node is drained; 0: a minute.
	UnkillableTimeout time.Duration

	DirectLinks DirectLinks
	Hardware    Hardware
	Mounts      Mounts
	Containers  *containerenv.Settings // nil: the defaults

	Commands []checkup.Command // that health checks and automations can be granted

	GPUUsage         []string      // the names of the Commands that measure GPUs; nil: the built-in ones
	GPUUsageInterval time.Duration // 0: ten seconds

	Limits  plugin.Limits // of the checks that are asked here
	Trusted plugin.Trust  // whose plugins are run
	// Feeds supplies the data feeds of checks; nil: there are none.
	Feeds checkup.FeedSource
	// FetchModule returns the module of a check from some controller; nil: it cannot be had.
	FetchModule func(ctx context.Context, a *core.Activation) ([]byte, error)

	// StartSocket serves the API to local users. Run calls it with the spool locked and before any job starts; nil: the
	// node has no such socket.
	StartSocket func() (stop func(), err error)
}

// DirectLinks configures the listener for step traffic from other nodes and from srun.
type DirectLinks struct {
	Enabled bool // false: all step traffic uses the relay through the leader
	// Listen is a host:port. Port 0 is chosen automatically and kept across restarts. Empty: such a port on the address
	// from which the node reaches its controllers.
	Listen    string
	Advertise string // host:port at which others reach the listener; empty: its own address
}

// Hooks are the operator's programs around jobs, each an absolute path or empty. Prolog and Epilog are lists; see
// hook.Programs.
type Hooks struct {
	Prolog, Epilog         string
	TaskProlog, TaskEpilog string
	Timeout                time.Duration // of each

	AtAllocation bool // run the prolog when a job gets the node, not before its first task there
	Serial       bool // run one prolog or epilog at a time
}

func (h Hooks) aroundJobs() bool { return h.Prolog != "" || h.Epilog != "" }

func (h Hooks) atAllocation() bool { return h.AtAllocation && h.aroundJobs() }

func (h Hooks) message() *wire.Hooks {
	return &wire.Hooks{
		Prolog: h.Prolog, Epilog: h.Epilog, TaskProlog: h.TaskProlog, TaskEpilog: h.TaskEpilog, Timeout: durationpb.New(h.Timeout),
		Serial: h.Serial,
	}
}

// GroupUse says what control groups are to the agent.
type GroupUse string

// The uses of control groups.
const (
	GroupsExpected GroupUse = "expected" // like GroupsAuto, but an agent that cannot limit memory takes no jobs
	GroupsAuto     GroupUse = "auto"     // jobs have them where the machine does
	GroupsOff      GroupUse = "off"      // no job has one
	GroupsRequired GroupUse = "required" // without all that it needs of them the agent does not start
)

func (c *Config) validate() error {
	if err := core.ValidateNodeName(c.NodeName); err != nil {
		return err
	}
	if len(c.Controllers) == 0 {
		return core.Errorf(core.Invalid, "no controller address is configured for node %s: set at least one", c.NodeName)
	}
	for _, address := range c.Controllers {
		if _, _, err := net.SplitHostPort(address); err != nil && !strings.HasPrefix(address, "unix:/") {
			return core.Errorf(core.Invalid, "invalid controller address %q: use host:port or unix:/path: %w", address, err)
		}
	}
	if !filepath.IsAbs(c.SpoolDir) {
		return core.Errorf(core.Invalid, "spool directory %q is not an absolute path", c.SpoolDir)
	}
	if c.TmpDir != "" && !filepath.IsAbs(c.TmpDir) {
		return core.Errorf(core.Invalid, "directory for temporary files %q is not an absolute path", c.TmpDir)
	}
	for _, path := range []string{c.SpoolDir, c.TmpDir, c.Hooks.Prolog, c.Hooks.Epilog, c.Hooks.TaskProlog, c.Hooks.TaskEpilog} {
		if !utf8.ValidString(path) {
			return core.Errorf(core.Invalid, "invalid UTF-8 in path %q: rename it", path)
		}
	}
	if len(c.Shim) == 0 {
		return core.Errorf(core.Invalid, "no shim command is configured")
	}
	if c.KillWait < 0 {
		return core.Errorf(core.Invalid, "kill wait %v is negative", c.KillWait)
	}
	return nil
}

// Stream is one connection to the leader. A Connect bidirectional client stream
// satisfies it. The agent calls Send from one goroutine and Receive from another; both
// must return once the context given to the Dialer is done.
type Stream interface {
	Send(message *wire.AgentMessage) error
	Receive() (*wire.ControllerMessage, error)
	CloseRequest() error
	CloseResponse() error
}

// Dialer opens a stream to a controller's address, "host:port". The stream lives until
// ctx is done. A refusal by a controller that does not lead should carry a
// *NotLeaderError, from the Dialer or from the stream's Receive. A Dialer should notice
// a peer that vanished without a word: the agent sends heartbeats and
// expects no answer to them.
type Dialer func(ctx context.Context, address string) (Stream, error)

// NotLeaderError says that the controller asked does not lead.
type NotLeaderError struct {
	Leader string // the address to try at once; empty when the controller knows none
}

// Error names the leader if it is known.
func (e *NotLeaderError) Error() string {
	if e.Leader == "" {
		return "the controller is not the leader and knows no leader"
	}
	return fmt.Sprintf("the controller is not the leader: the leader is %s", e.Leader)
}

// timing holds the timeouts and intervals that only this package's tests change.
type timing struct {
	backoffMin  time.Duration // between attempts to find a leader
	backoffMax  time.Duration
	busyMin     time.Duration // between attempts while the controller is overloaded
	busyMax     time.Duration
	welcome     time.Duration // from dialling to the leader's first word
	send        time.Duration // one message, before the stream counts as stuck
	steady      time.Duration // after a stream this old, the backoff starts again
	resend      time.Duration // a report without an answer is told again
	lastReports time.Duration // for the ends of jobs when the agent stops
	outputPoll  time.Duration // between looks at a growing file
	usage       time.Duration // between samples of the jobs' usage

	releaseGrace time.Duration // a launch waits for another node's job beyond the kill wait
}

func defaultTiming() timing {
	return timing{
		backoffMin:  50 * time.Millisecond,
		backoffMax:  3 * time.Second,
		busyMin:     2 * time.Second,
		busyMax:     15 * time.Second,
		welcome:     10 * time.Second,
		send:        30 * time.Second,
		steady:      5 * time.Second,
		resend:      15 * time.Second,
		lastReports: 3 * time.Second,
		outputPoll:  50 * time.Millisecond,
		usage:       defaultHeartbeat,

		releaseGrace: 5 * time.Second,
	}
}

// shimCommand returns the program and the first arguments of the next shim.
func (c Config) shimCommand() []string {
	if c.LeanShim != nil {
		if command := c.LeanShim(); command != nil {
			return command
		}
	}
	return c.Shim
}
