package consensus

import (
	"context"
	"math"
	"net"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/bootstrap"
	"github.com/rowelhq/rowel/core/consensus/internal/proposal"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/reach"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// Config configures a member. Open replaces zero values by the stated defaults.
type Config struct {
	Name    string // of this server; unique in the cluster, letters, digits, ".", "_" and "-"
	Cluster string // the cluster's name; servers that form a cluster must agree on it
	DataDir string // created if missing; one process at a time

	// Listener accepts Raft connections. The caller adds mutual TLS, and the member closes it.
	Listener net.Listener
	// Dial connects to another member. The default is plain TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// PeerName returns the authenticated name of a connection's peer, once both sides have sent data. The default
	// returns "", for an unauthenticated peer.
	PeerName func(conn net.Conn) string
	// Authenticate returns why the other end of a connection is no member's, while that waits for a handshake. It is for
	// connections that Listener and Dial do not authenticate. The default accepts all.
	Authenticate func(ctx context.Context, conn net.Conn) error

	Advertise       string   // host:port at which the others reach Listener; default: its address
	Peers           []string // host:port of the members or the initial servers; may include this one
	BootstrapExpect int      // servers that form the cluster; default: Peers and this one
	JoinOnly        bool     // never bootstraps a cluster; joins one through Peers or by invitation

	// FoundingDelay is how long an empty server without peers waits to be contacted by an existing cluster of its name,
	// before it bootstraps a new one. Members contact a missing server every Timing.Poll. With 0 it does not wait.
	FoundingDelay time.Duration
	// PeersFile is where a server without peers records the other members, to rejoin them after losing DataDir. It
	// belongs outside DataDir. With "" they are not recorded.
	PeersFile string

	APIAddress string // announced to the other servers
	Version    string // announced to the other servers

	StabilizationTime time.Duration // how long a new server must stay reachable to become a voter; default 10 s
	CleanupDeadAfter  time.Duration // removes a server unreachable for this long, if quorum permits; 0: never

	Timing Timing
	Log    Compaction

	Level uint32 // the highest feature level that this version supports; default 1

	// ServedLevel is the lowest level of its cluster at which the member proposes commands, leads and is ready. Below it
	// the member only replicates, and a leader raises the level to this one once a quorum supports that.
	ServedLevel uint32

	// Short reports whether this server is low on disk space. Such a leader hands over to a voter that is not; see
	// MakeRoom. It may be nil.
	Short func() bool
	// HistoryFails reports whether this server cannot write its job history. Like Short, it makes the leader warn and
	// the voters prefer another leader. It may be nil.
	HistoryFails func() bool
	// Condition returns this server's other faults, which count in the same way. It may be nil. Short, HistoryFails and
	// Condition must only read stored values.
	Condition func() reach.Condition
	// Loops supervises the monitor, whose hang is then fatal, and locates a hang in Raft. It may be nil.
	Loops *watchdog.Watchdog

	// Encode returns the bytes that Machine.Apply receives for a command, at the cluster's feature level. It returns an
	// error for a command that requires a higher level.
	Encode func(command core.Command, level uint32) ([]byte, error)
	// Restores reports whether a command replaces the whole state. Applying it may take as long as restoring a
	// snapshot, and does not count as a stall. It may be nil.
	Restores func(core.Command) bool
	// Weight returns how many small commands cost as much to apply as a command, which bounds a batch. It may be nil.
	Weight func(core.Command) int
	Now    func() time.Time // stamps entries; default time.Now
	// Timed receives the name and duration of each operation on the disk or the state machine; see OperationAppend. It
	// must not block, and may be nil.
	Timed  func(operation string, took time.Duration)
	Logger hclog.Logger // default: none

	// inject replaces parts of the member in this package's own tests.
	inject injection
}

// Timing holds the member's timeouts and intervals. Heartbeats pass through Raft's main loop, and so wait for its
// fsyncs: raise Heartbeat and Election if an fsync takes over 100 ms.
type Timing struct {
	Heartbeat   time.Duration // a follower starts an election after this long without contact; default 500 ms
	Election    time.Duration // how long a candidate waits, at least Heartbeat; default Heartbeat
	LeaderLease time.Duration // a follower grants votes after this long without contact; default Heartbeat/2
	LeaderGrace time.Duration // how long a follower stays ready without a leader; default 6 Heartbeat
	Transport   time.Duration // limit of one RPC and of one handshake; default 3 s, or 2 Heartbeat if that is longer
	Stall       time.Duration // an operation that takes longer is a fatal error; default 5 s
	Enqueue     time.Duration // how long a batch waits for the main loop; default Stall
	Poll        time.Duration // between polls of the other servers during bootstrap; default 500 ms
}

// injection lets tests inject faults into a member, or run it in memory.
type injection struct {
	transport  raft.Transport         // instead of Listener
	parts      func() (*parts, error) // instead of the stores in DataDir
	wrap       func(parts *parts)     // wraps the stores, below the stall detection
	tick       time.Duration          // of the monitor; default 20 ms
	idleAppend time.Duration          // raft's CommitTimeout: the interval of empty replication requests

	// ask replaces the handshake of a member without a stream.
	ask func(address string, p transport.Purpose, h transport.Hello) (transport.Reply, error)
}

var validName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)
})

// withDefaults validates the configuration and fills in its defaults. An error has the kind Invalid.
func (c Config) withDefaults() (Config, error) {
	if !validName().MatchString(c.Name) {
		return c, core.Errorf(core.Invalid,
			`invalid controller name %q: use 1 to 63 letters, digits, ".", "_" or "-"`, c.Name)
	}
	if c.Encode == nil {
		return c, core.Errorf(core.Invalid, "controller %q has no command encoder", c.Name)
	}
	if c.Listener == nil && c.inject.transport == nil {
		return c, core.Errorf(core.Invalid, "controller %q has no Raft listener", c.Name)
	}

	// Determine this server's address and the initial servers.
	if c.Advertise == "" && c.Listener != nil {
		c.Advertise = c.Listener.Addr().String()
	}
	if c.inject.transport != nil {
		c.Advertise = string(c.inject.transport.LocalAddr())
	}
	if c.Listener != nil {
		if err := checkAdvertise(c.Advertise); err != nil {
			return c, err
		}
	}
	c.Peers = slices.Compact(slices.Sorted(slices.Values(c.Peers)))
	if c.BootstrapExpect < 0 || (c.JoinOnly && c.BootstrapExpect != 0) {
		return c, core.Errorf(core.Invalid,
			"invalid bootstrap_expect %d: use the number of controllers, or 0 to join only", c.BootstrapExpect)
	}
	founders := len(bootstrap.Including(c.Peers, c.Advertise))
	setDefault(&c.BootstrapExpect, founders)
	if c.BootstrapExpect > founders && !c.JoinOnly {
		return c, core.Errorf(core.Invalid,
			"bootstrap_expect is %d, but the peers and this controller make %d: list each initial controller once",
			c.BootstrapExpect, founders)
	}

	setOptionalDefaults(&c)
	return c, nil
}

// setOptionalDefaults fills in the fields that need no validation.
func setOptionalDefaults(c *Config) {
	setDefault(&c.StabilizationTime, 10*time.Second)
	if c.Dial == nil {
		c.Dial = nameservice.Dial
	}
	if c.PeerName == nil {
		c.PeerName = func(net.Conn) string { return "" }
	}
	setDefault(&c.Level, 1)
	if c.Weight == nil {
		c.Weight = func(core.Command) int { return 1 }
	}
	if c.Restores == nil {
		c.Restores = func(core.Command) bool { return false }
	}
	if c.Short == nil {
		c.Short = func() bool { return false }
	}
	if c.HistoryFails == nil {
		c.HistoryFails = func() bool { return false }
	}
	if c.Condition == nil {
		c.Condition = func() reach.Condition { return reach.Condition{} }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	c.Timing = c.Timing.withDefaults()
	c.Log = c.Log.withDefaults()
	setDefault(&c.inject.tick, 20*time.Millisecond)
}

// single reports whether this server bootstraps a cluster by itself.
func (c Config) single() bool {
	return !c.JoinOnly && len(bootstrap.Including(c.Peers, c.Advertise)) == 1
}

func (t Timing) withDefaults() Timing {
	setDefault(&t.Heartbeat, 500*time.Millisecond)
	setDefault(&t.Election, t.Heartbeat)
	setDefault(&t.LeaderLease, t.Heartbeat/2)
	setDefault(&t.LeaderGrace, 6*t.Heartbeat)
	setDefault(&t.Transport, max(3*time.Second, 2*t.Heartbeat))
	setDefault(&t.Stall, 5*time.Second)
	setDefault(&t.Enqueue, t.Stall)
	setDefault(&t.Poll, 500*time.Millisecond)
	return t
}

// notice is the length of a stall that makes the member unready, and a leader hand over. It grows with Heartbeat,
// which a large cluster raises because every change of leader reconnects all agents.
func (t Timing) notice() time.Duration {
	return min(max(750*time.Millisecond, t.Heartbeat*3/2), t.Stall/2)
}

// lease is how long a member stays ready without another check by its monitor. A process that is short of CPU checks
// late, so this is twice the time without a report that its guard tolerates.
func (t Timing) lease() time.Duration { return 2 * max(time.Second, t.notice()) }

// commitTimeout is the time without a commit after which a member is not ready. It grows with Heartbeat, so that an
// election fits into it.
func (t Timing) commitTimeout() time.Duration {
	return max(3*proposal.ProbeInterval, proposal.ProbeInterval+6*t.Heartbeat)
}

// commitGrace is how long a leader whose commits are stalled by its own fault stays alive. It covers the longest
// time for which a failing leadership transfer blocks proposals.
func (t Timing) commitGrace() time.Duration { return max(t.Stall, 2*t.Election+t.Transport) }

// discoveryPause is the time between two searches for the other servers. A cluster that is configured for slow
// heartbeats needs its CPU for the election.
func (t Timing) discoveryPause() time.Duration { return max(t.Poll, t.Heartbeat-time.Second) }

// unreachable is how long a port of another member may fail its probes before it counts as unreachable. Like notice, it
// grows with Heartbeat.
func (t Timing) unreachable() time.Duration { return max(5*time.Second, 5*t.Heartbeat) }

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// checkAdvertise rejects an address that other servers cannot dial.
func checkAdvertise(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return core.Errorf(core.Invalid, "raft advertise address %q: %w", address, err)
	}
	isWildcard := host == "" || net.ParseIP(host).IsUnspecified()
	if isWildcard || port == "0" {
		return core.Errorf(core.Invalid,
			"raft advertise address %q cannot be reached: set raft.advertise to host:port", address)
	}
	return nil
}

// raftConfig translates the configuration for hashicorp/raft.
func (c Config) raftConfig(id raft.ServerID) *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = id
	conf.HeartbeatTimeout = c.Timing.Heartbeat
	conf.ElectionTimeout = c.Timing.Election
	// The longest that raft allows. Under a CPU quota each of the three steps of a heartbeat can wait for a period of
	// 100 ms. No read depends on the lease: see Barrier.
	conf.LeaderLeaseTimeout = c.Timing.Heartbeat
	if c.inject.idleAppend > 0 {
		conf.CommitTimeout = c.inject.idleAppend
	}
	conf.SnapshotThreshold = math.MaxUint64 // the compactor decides
	conf.TrailingLogs = c.Log.TrailingLogs
	conf.ShutdownOnRemove = false
	conf.NoLegacyTelemetry = true
	// Commands are batched before Raft sees them. With an unbuffered apply channel, a command that was not enqueued in
	// time is certainly not applied, and no future is lost at shutdown. The limit on entries keeps an append small
	// enough to send even if each has the maximum size.
	conf.BatchApplyCh = false
	conf.MaxAppendEntries = 64
	// RestoreCommittedLogs stays off: it deadlocks past 8,192 entries in v1.8.0.
	return conf
}

// Compaction configures when a snapshot replaces the log, and how much of the log is kept. A snapshot is taken if:
//
//   - the log has grown by SnapshotThreshold entries, and the last snapshot is SnapshotInterval old;
//   - the log has grown by SnapshotSize bytes; or
//   - the state has changed since the last snapshot, and only commit probes have been appended for ten times
//     SnapshotInterval.
type Compaction struct {
	SnapshotThreshold uint64        // entries; default 8192
	SnapshotInterval  time.Duration // jittered up to twice, so that replicas take turns; default 30 s
	SnapshotSize      int64         // bytes, or those of the last snapshot if it is larger; default 64 MiB
	TrailingLogs      uint64        // entries kept for followers that lag, if they fit into SnapshotSize; default 10240
}

func (l Compaction) withDefaults() Compaction {
	setDefault(&l.SnapshotThreshold, 8192)
	setDefault(&l.SnapshotInterval, 30*time.Second)
	setDefault(&l.SnapshotSize, 64<<20)
	setDefault(&l.TrailingLogs, 10240)
	return l
}
