package api

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/handshake"
	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/api/internal/spelling"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/faultyjobs"
	"github.com/rowelhq/rowel/core/internal/fdlimit"
	"github.com/rowelhq/rowel/core/internal/loglimit"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/reach"
	"github.com/rowelhq/rowel/core/internal/rollout"
	"github.com/rowelhq/rowel/core/internal/wallclock"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/shadow"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Replica is the controller's Raft member, as the server uses it.
type Replica interface {
	// Propose replicates a command and returns the result of applying it.
	Propose(ctx context.Context, command core.Command) (core.Result, error)
	// ProposeEach proposes commands that do not depend on each other. An error in place of a result is the one that
	// Propose would have returned.
	ProposeEach(ctx context.Context, commands []core.Command) []core.Result
	// Barrier returns once the view has every entry that was committed when it was called. It fails on a follower.
	Barrier(ctx context.Context) error
}

// Leader identifies the cluster's leader.
type Leader struct {
	Self       bool
	Name       string          // empty: none is known
	APIAddress string          // empty: not announced yet
	Changed    <-chan struct{} // closes when the leader may have changed
}

// Agents is the dispatcher, which serves the agents' streams.
type Agents interface {
	Serve(ctx context.Context, remoteAddress string, stream dispatch.Stream) error
	ReadOutput(ctx context.Context, job *core.Job, stream wire.OutputStream, offset uint64, follow bool, each func(*wire.OutputChunk) error) error
	// Signal sends a signal to a running job, or returns why that is not possible now.
	Signal(job *core.Job, signal int32, scope wire.SignalScope) error
	// CheckTimeLimitChange returns why a running job cannot get another time limit, or a note about that.
	CheckTimeLimitChange(job *core.Job) (note string, err error)
	PostStep(ctx context.Context, m *wire.StepMessage, uid uint32) error
	RefuseStep(m *wire.StepMessage, uid uint32, job *core.Job)
	FollowSteps(ctx context.Context, caller string, uid uint32, each func(*wire.StepMessage) error) error
}

// Past is a store of finished jobs. Its errors are those of history.History.
type Past interface {
	Query(context.Context, history.Filter) (jobs []*core.Job, truncated bool, err error)
	Each(context.Context, history.Filter, func(*core.Job)) error
}

// Config configures a Server. A field is required unless its comment says what nil means.
type Config struct {
	// Names looks up this machine's users and groups. nil: the server has a resolver of its own.
	Names names
	// Loops supervises admission and updates. It may be nil.
	Loops *watchdog.Watchdog

	Name     string // of this controller
	Insecure bool   // trust the identity that clients on TCP claim

	LoginTokenLife time.Duration // the longest lifetime of a token created through a login node; 0 forbids them
	// Credentials are the server's TLS certificate and trusted CAs; nil: TCP is not encrypted.
	Credentials *pki.Credentials
	// Authority returns the CA that signs the certificates of joining machines; nil: none can join.
	Authority func() (*pki.Authority, error)
	Fleet     FleetConfig

	// IDToken returns the user that an ID token of the site's OpenID provider names; nil: there is no provider.
	IDToken func(ctx context.Context, token string) (user string, err error)

	MaxScriptBytes int
	SendsMail      bool // about jobs that ask for it

	Replica   Replica
	View      func() *state.View
	Leader    func() Leader
	Agents    Agents
	Plugins   Plugins
	Members   Members
	Snapshots Snapshots
	Cycles    Cycles
	Forecast  Forecast
	// Runs lists the commands of automations; nil: there are none.
	Runs func() []core.Run
	// CheckPowerOrders returns an error if the active automations would ignore an operator's order; nil: no check.
	CheckPowerOrders func() error
	// CheckQueue returns an error if the queue of a view is too full for an automation's job; nil: it has no limit.
	CheckQueue func(*state.View, *core.Submission) error
	// SyncedAt returns a time such that View has every write that was acknowledged before it, or zero if the replica has
	// not caught up since its start; nil: View is always current.
	SyncedAt func() time.Time
	// AgentPaths is told of redirected and connected agents; it may be nil.
	AgentPaths *reach.Agents
	// Rollout has the daemons' reports on the shared settings; nil: the server has a table of its own.
	Rollout *rollout.Table
	// SecretFiles are those that the controller's settings name. Other controllers get them with the CA key.
	SecretFiles []string
	// OpenStepLinks answers StepLinkService.Open for the user with the given ID; nil: steps use only the relay.
	OpenStepLinks func(ctx context.Context, q *wire.OpenStepLinksRequest, uid uint32) (*wire.OpenStepLinksResponse, error)
	// Attend serves AttachedJobService.Attend; nil: no job needs it.
	Attend func(ctx context.Context, job core.JobID, beat func(notice string) error) error
	// Reload reads the configuration file again, and returns warnings; nil: there is none.
	Reload func() ([]string, error)
	// SlurmConf returns what applies slurm.conf after Reload. It and its result may be nil.
	SlurmConf func() SlurmConf
	// LacksFiles describes the files that a text of shared settings newly names, and that this controller cannot use.
	// It may be nil.
	LacksFiles func(text string) string
	// TrySettings is dispatch.Dispatch.TrySettings; nil: no node answers.
	TrySettings func(ctx context.Context, nodes []string, text string) map[string]core.CommandOutcome
	// NodesWithoutCommand is dispatch.Dispatch.NodesWithoutCommand. It may be nil.
	NodesWithoutCommand func(command string) []string
	// LiveJobs serves LiveJobService; nil: no job can be reached.
	LiveJobs LiveJobs
	// TokenClock dates tokens, and SigningClock certificates; nil: the system's clock does.
	TokenClock, SigningClock *wallclock.Clock
	// Shadow returns the report of the shadow policy.
	Shadow func() shadow.Report
	// ShadowFindings says what the shadow plugins of the other kinds would have done; it may be nil.
	ShadowFindings func() []core.ShadowFindings
	// History has the jobs that were purged from the state. Archive is the external database; nil: there is none.
	History Past
	Archive Past

	// TakeOverArchive has the database refuse the other clusters of this name, and returns their number; nil: there is none.
	TakeOverArchive func(context.Context) (refused int, _ error)
	// BackupKeys returns this controller's keys; nil, or a nil result: backups are not encrypted.
	BackupKeys func() BackupKeys
	// Ended is history.History's, for other controllers.
	Ended func(after history.Mark, limit int) ([]*core.Job, history.Mark, error)
	Steps *StepConfig // nil: no job steps
	// Imports serves HistoryService; nil: there are no imported jobs and no stored scripts.
	Imports *ImportConfig
	// ShadowReport returns the last report of the shadow check on a node, or false. It may be nil.
	ShadowReport func(node string) (core.CheckReport, bool)

	// Heard returns a node's last heartbeat, or false if this leader has received none.
	Heard func(node string) (at time.Time, vitals core.Vitals, ok bool)
	// Status describes this controller, without what the view holds.
	Status func() *wire.StatusResponse
	// Statistics returns this controller's counters; nil: it has none.
	Statistics func() *wire.ControllerStatistics
	// ResetStatistics restarts them from zero; nil: it has none.
	ResetStatistics func()
	// AgentSettings returns those of most connected agents; it may be nil.
	AgentSettings func() *wire.AgentSettings
	// Admit returns why the controller accepts no submissions at the moment, or nil.
	Admit func() error
	// InFlightBytes returns the limit on the total size of concurrent submissions; nil: there is none.
	InFlightBytes func() int64
	// Answered receives the status and the duration of every call; a stream's duration is 0. It must not block.
	Answered func(call string, code string, took time.Duration)
	// Refuse returns why a call cannot be served at all, or nil in a healthy controller. A controller that was removed
	// from its cluster still serves its status.
	Refuse func(call string) error
	// PeerTimeout raises the timeouts of a few seconds on connections to other controllers, and on answers to pings.
	PeerTimeout time.Duration

	Logger hclog.Logger
}

// Server answers the API.
type Server struct {
	config     Config
	self       uint32    // uid
	peers      rpc.Links // shared by probes and forwarded requests, so a probe measures whether forwarding works
	auditQueue auditQueue
	log        hclog.Logger

	replica Replica // without the audit log and the receipts of config.Replica
	writing chans.Locks[string]

	forwarders  forwarders
	checkIns    checkIns
	reach       reachReports
	refused     refusedEnrolments
	changes     changeClock
	refusals    loglimit.Refusals
	revocations streamWatch
	elections   streamWatch // of standby connections
	upgraded    upgradedStreams
	followers   atomic.Value // a string, see listFollowers

	limiter     ratelimit.Limiter
	submissions ratelimit.Budget
	quota       ratelimit.Quota
	userLimits  ratelimit.Limits // of each user and agent; tests lower them
	owners      ownerIndex
	faultyJobs  faultyjobs.Index
	selections  openSelections
	spellings   atomic.Pointer[spelling.Names] // see userNames

	duplicateUsers sync.Map // for a user block that has no effect, the name of the block that has; see WatchUserNames

	admissionLoop, updatesLoop *watchdog.Loop

	joinFiles, slurmConfFiles, backupKeyFiles bounded.Gate
	descriptors                               fdlimit.Budget
	installs                                  chan struct{}             // a token for each module that is being uploaded
	updates                                   chan struct{}             // a token for the job update that is being validated and applied
	restores                                  chan struct{}             // a token for the snapshot that is being uploaded
	rebuiltAt                                 atomic.Pointer[time.Time] // when this controller has last restored a lost cluster
}

// NewServer returns a server; Serve runs it.
func NewServer(config Config) *Server {
	replica := config.Replica
	config.Replica = auditingReplica{replica}
	if config.SyncedAt == nil {
		config.SyncedAt = time.Now
	}
	if config.Names == nil {
		config.Names = nameservice.New(nameservice.Wait)
	}
	if config.AgentPaths == nil {
		config.AgentPaths = new(reach.Agents)
	}
	if config.Rollout == nil {
		config.Rollout = new(rollout.Table)
	}
	if config.Steps == nil {
		config.Steps = &StepConfig{noSteps{}, noSteps{}, noSteps{}, noSteps{}.ended}
	}
	return &Server{
		config:      config,
		replica:     replica,
		self:        uint32(os.Getuid()),
		log:         config.Logger,
		peers:       rpc.Links{Options: rpc.Options{ReceiveWindow: forwardWindow, LeastTimeout: config.PeerTimeout}},
		forwarders:  forwarders{active: map[identity]*forwarder{}},
		auditQueue:  auditQueue{ready: make(chan struct{}, 1)},
		descriptors: fdlimit.Read(),
		userLimits:  authenticatedLimits,
		installs:    make(chan struct{}, core.MaxUploads),
		restores:    make(chan struct{}, 1),
		updates:     make(chan struct{}, 1),

		admissionLoop: config.Loops.Loop("admission", watchdog.Leading),
		updatesLoop:   config.Loops.Loop("updates", watchdog.Leading),

		backupKeyFiles: bounded.Gate{Resource: "a key for backups on controller " + config.Name, Limit: 10 * time.Second},
		joinFiles:      bounded.Gate{Resource: "a file for joining machines on controller " + config.Name, Limit: 10 * time.Second},
		slurmConfFiles: bounded.Gate{Resource: "slurm.conf on controller " + config.Name, Limit: slurmConfTimeout},
	}
}

// compressFrom is the size from which answers are compressed: below it gzip costs more
// than it saves, and most answers are a few bytes.
const compressFrom = 16 << 10

// Handler returns the API's HTTP handler.
func (s *Server) Handler() http.Handler {
	options := []connect.HandlerOption{
		connect.WithReadMaxBytes(rpc.MaxMessageBytes),
		connect.WithSendMaxBytes(rpc.MaxMessageBytes),
		connect.WithCodec(textCodec{}),
		connect.WithCompressMinBytes(compressFrom),
		fastGzip(),
		connect.WithInterceptors(&interceptor{server: s}),
	}
	mux := http.NewServeMux()
	register(s, func(path string, handler http.Handler) {
		if strings.HasPrefix(wireconnect.AgentServiceConnectProcedure, path) {
			handler = agentService{s}.upgradable(handler)
		}
		mux.Handle(path, handler)
	}, options...)
	return s.authMiddleware(mux)
}

// Limits on connections. Each handler limits its own time, because streams are long-lived.
const (
	headerTimeout  = 10 * time.Second
	idleTimeout    = 5 * time.Minute
	maxHeaderBytes = 64 << 10
	maxStreams     = 4096 // requests at once on one connection

	// Longer than the clients' interval, so that an idle connection is pinged from one end only.
	serverPingInterval = rpc.PingInterval + 500*time.Millisecond

	handshakeWait = 3 * time.Second // less than a client's timeout, so that no abandoned handshake is computed
)

// protect adds the limit on unauthenticated connections to a listener, and TLS where it applies.
func (s *Server) protect(listener net.Listener) net.Listener {
	if s.config.Credentials == nil || listener.Addr().Network() != "tcp" {
		return s.limitUnauthenticated(listener)
	}
	config := s.config.Credentials.Server("h2", "http/1.1")
	config.GetConfigForClient = handshake.Wait
	listener = handshake.NewListener(listener, handshake.Limits{
		Running: max(1, runtime.GOMAXPROCS(0)/2), Wait: handshakeWait,
		Waiting: max(8, s.descriptors.API/4), // so that overload drops handshakes before their CPU time is spent, not after
	})
	return tls.NewListener(s.limitUnauthenticated(listener), config)
}

// Serve answers on the listeners until ctx is done; on TCP it uses TLS if it has credentials. It then ends all requests
// at once, and their clients retry on another controller.
func (s *Server) Serve(ctx context.Context, listeners ...net.Listener) error {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	server := &http.Server{
		Handler:           s.Handler(),
		Protocols:         &protocols,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ConnContext:       withConnection,
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ErrorLog:          s.log.StandardLogger(&hclog.StandardLoggerOptions{InferLevels: false, ForceLevel: hclog.Debug}),
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: maxStreams,
			SendPingTimeout:      serverPingInterval,
			PingTimeout:          max(rpc.PingTimeout, s.config.PeerTimeout),
			WriteByteTimeout:     ratelimit.IOTimeout,
		},
	}
	group, serving := errgroup.WithContext(ctx)
	defer s.upgraded.open(serving)()
	group.Go(func() error { return s.flushAuditQueue(serving) })
	group.Go(func() error { return s.watchRevocations(serving) })
	for _, listener := range listeners {
		group.Go(func() error { return server.Serve(s.protect(listener)) })
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		<-ctx.Done()
		_ = server.Close()
	}()
	err := group.Wait()
	if ctx.Err() != nil {
		<-stopped
		s.peers.Close()
		return nil
	}
	return err
}
