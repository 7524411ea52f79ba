package scheduler

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/call"
	"github.com/rowelhq/rowel/core/scheduler/internal/commit"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/scheduler/internal/ranking"
	"github.com/rowelhq/rowel/core/scheduler/internal/validate"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Proposer is the write path to the replicated state. Propose returns once the command is applied on this replica. The
// kind of its error is core.Unknown if the command may have been applied.
type Proposer interface {
	Propose(ctx context.Context, command core.Command) (core.Result, error)
}

// Policy turns a scheduling input into a plan. Its calls never overlap. It may also be an InputReader, a Waiter and
// Observed.
type Policy interface {
	// Name identifies the policy in job records, such as "backfill@1.0.0".
	Name() string

	// Cycle returns the plan for an input. It must not change the input or keep it after it returns. An error is the
	// policy's own fault, which it has counted itself, unless ctx is done.
	Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error)

	// Strike counts a failure that only the core can detect: an invalid proposal.
	Strike(kind string, cause error)

	// Open reports whether the circuit breaker is open, so that the policy must not be called.
	Open() bool
}

// InputReader is a Policy that reads optional inputs. Other policies get none.
type InputReader interface {
	// Inputs returns the inputs to build for the next call, such as abi.InputLabels.
	Inputs() []string
}

// Waiter is a Policy that can refuse the fallback: while WaitsOnFailure is true, no job starts in place of a failed call.
type Waiter = call.Waiter

// FaultError is an error of Policy.Cycle that names its kind, for Fault.Kind.
type FaultError = call.FaultError

// StrikeKinds returns the kinds of invalid proposal.
func StrikeKinds() []string { return validate.Kinds() }

// Policies provides the active policies. They may change between cycles.
type Policies interface {
	// Take returns the policy that schedules a partition in one cycle, and a function to call after the cycle. Until
	// then the policy stays loaded. Partitions without a policy of their own get the same one.
	Take(partition string) (policy Policy, done func())
	// Changed returns a channel that closes when Take may return another policy.
	Changed() <-chan struct{}
}

// Agents knows the leader's connections to agents.
type Agents interface {
	// Connected reports whether the agent that registered the node is connected. It must not block.
	Connected(node *core.Node) bool
}

// Pauses knows the nodes that are in service, but under suspicion. It requires Config.Agents.
type Pauses interface {
	// Paused must not block. Only the goroutine in Run or Cycle calls it.
	Paused(*state.View) map[string]bool
}

// Loads knows the load of nodes, which changes too often to be replicated.
type Loads interface {
	// Load returns the last one-minute load average of a node. It must not block.
	Load(node string) (average float64, measured bool)
}

// Loading knows whether a policy is being loaded.
type Loading interface {
	// AwaitPolicies blocks while one is, and reports whether it did.
	AwaitPolicies(ctx context.Context) (waited bool)
}

// Config bounds the scheduler. The zero value of a field stands for its default.
type Config struct {
	// MaxJobs is how many pending records a policy receives. A longer queue shares that window among partitions, users
	// and job shapes. Default 10,000.
	MaxJobs int

	// SafetyInterval is how often the policy is called while jobs wait and nothing
	// changes, because time alone can make room for a backfill. Default 5 s.
	SafetyInterval time.Duration

	// ReasonInterval is the shortest time between two writes of pending reasons while the state keeps changing. Default
	// 500 ms.
	ReasonInterval time.Duration

	// ProposeTimeout bounds the wait for one command. Default 10 s.
	ProposeTimeout time.Duration

	// RetryInterval is the first pause after a cycle that failed. It doubles with each
	// failure in a row up to RetryMost. Defaults 100 ms and 10 s.
	RetryInterval time.Duration
	RetryMost     time.Duration

	// ClusterClock gives the time that a log entry would get now. Nil: that of the last entry.
	ClusterClock interface{ Time() time.Time }

	// Agents tells which nodes can be sent a job now. Nil: every node that is not down.
	Agents Agents
	// Pauses tells which nodes start no job for a moment. Nil: none.
	Pauses Pauses

	// Loads supplies abi.InputLoad. Nil: no node is measured.
	Loads Loads

	// Loading holds back each cycle while a policy loads, so that no other decides in its place. Nil: none ever does.
	Loading Loading

	// Gates are the scheduling rules, which apply before every policy and the fallback. Nil: there are none.
	Gates Gates

	// TimeZone is the site's, as a POSIX TZ rule, for scheduling rules. Empty: UTC.
	TimeZone string

	// WatchStranded enables the check behind Scheduler.Strandings.
	WatchStranded bool

	// SkipReasons is for simulations that only call Cycle: no pending reason or expected start is proposed or
	// published. The same jobs start.
	SkipReasons bool

	// Withholds reports whether a job must not start now, because a request that takes several log entries is about it.
	// It must not block. nil: there are no such requests.
	Withholds func(*core.Job) bool
}

func (c Config) withDefaults() Config {
	if c.MaxJobs <= 0 {
		c.MaxJobs = 10_000
	}
	for _, d := range []struct {
		at       *time.Duration
		fallback time.Duration
	}{
		{&c.SafetyInterval, 5 * time.Second},
		{&c.ReasonInterval, 500 * time.Millisecond},
		{&c.ProposeTimeout, 10 * time.Second},
		{&c.RetryInterval, 100 * time.Millisecond},
		{&c.RetryMost, 10 * time.Second},
	} {
		if *d.at <= 0 {
			*d.at = d.fallback
		}
	}
	return c
}

// Scheduler runs scheduling cycles. Run and Cycle are for one goroutine at a time; Stats may be called from any.
//
// The goroutine that holds active owns the pipelines and their caches. On a follower that is Standby, briefly once a
// minute. When the controller is elected, Run takes active and with it the warm caches, and it clears them when it
// returns. API goroutines never touch the caches: they read the values that a cycle publishes through the atomic
// pointers or under mu, and that it never changes afterwards.
type Scheduler struct {
	config    Config
	view      func() *state.View
	policies  Policies
	clock     func() time.Time
	log       hclog.Logger
	absent    absentNodes
	caller    call.Caller
	committer commit.Committer

	estimates estimates
	ranking   ranking.Ranking
	assigned  atomic.Pointer[[]assignment] // in the last cycle; for Explain, which must not call their policies

	order atomic.Pointer[queueOrder] // never nil

	ruleFailures gate.Failures
	counts       atomic.Pointer[gate.Counts] // of the last pass

	active sync.Mutex // held throughout Run, and by Standby while it fills the caches

	// Only the goroutine in Run or Cycle, or the holder of active.
	pipelines   map[Policy]*pipeline
	counter     gate.Counter
	scorer      gate.Scorer
	number      uint64 // of the last cycle
	reserved    reservations
	preemptions preemptions
	throttle    commit.Throttle
	accrual     accrual

	mu         sync.Mutex
	stats      Stats                // guarded by mu
	expected   []core.ExpectedStart // guarded by mu, and replaced whole
	strandings []Stranding          // guarded by mu
	idleWait   idleWait             // guarded by mu
}

// New returns a scheduler. view returns the newest state, and clock the time for scheduling inputs and durations.
// fallback is called whenever an active policy fails or its circuit breaker is open; it may be the same policy.
func New(
	config Config, view func() *state.View, proposer Proposer, policies Policies, fallback Policy,
	clock func() time.Time, log hclog.Logger,
) *Scheduler {
	config = config.withDefaults()
	// The later components of a heterogeneous job must start in the same entry as its leader.
	continues := func(id core.JobID) bool {
		leader := leaderOf(view(), id)
		return leader != 0 && leader != id
	}
	records := func(id core.JobID) int { return view().Weight(id) }
	s := &Scheduler{
		config:    config,
		view:      view,
		policies:  policies,
		clock:     clock,
		log:       log,
		absent:    absentNodes{agents: config.Agents, pauses: config.Pauses},
		caller:    call.Caller{Fallback: fallback, Clock: clock, Log: log},
		committer: commit.Committer{Proposer: proposer, Timeout: config.ProposeTimeout, Log: log, Continues: continues, Records: records},
		pipelines: map[Policy]*pipeline{},
		throttle:  commit.Throttle{Interval: config.ReasonInterval, Disabled: config.SkipReasons},
	}
	s.ranking.View, s.ranking.Site = view, s.Site
	s.order.Store(&queueOrder{})
	return s
}
