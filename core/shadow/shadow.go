package shadow

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

const (
	// restFactor keeps the shadow to a quarter of one processor.
	restFactor = 3

	// maxLate bounds the starts that are remembered while the shadow is busy.
	maxLate = 100_000
)

// Room says which policy is to be asked.
type Room interface {
	// Shadow returns the policy, nil for none, by which activation it is at work, and what to call when it has
	// been asked.
	Shadow() (policy *plugin.Plugin, at core.Activation, done func())
	// Changed returns a channel that closes when Shadow may return another policy.
	Changed() <-chan struct{}
	// Data returns the replicated state of a plugin.
	Data(*plugin.Plugin) *abi.Data
}

// Shadow follows the cycles of a leader. Its methods are safe for concurrent use; Run is for one goroutine.
type Shadow struct {
	room  Room
	shown chan shown // has room for the one that Run waits for

	mu      sync.Mutex
	works   bool    // guarded by mu; there is a policy to ask
	waits   bool    // guarded by mu; and it has nothing to do
	late    []shown // guarded by mu; cycles that came meanwhile, without their pictures
	starts  int     // guarded by mu; in those
	account account // guarded by mu

	inputs []string  // guarded by mu; those that the policy declares
	state  abi.State // the policy's private copy; only the Run goroutine
}

// shown is a cycle that has been decided.
type shown struct {
	picture *abi.Picture // nil: the shadow is not asked about it
	at      int64        // Unix milliseconds, by the picture
	started []start      // by the policy that decides
	nodes   []byte       // their plan's starts with their nodes, to compare
	took    time.Duration
	fuel    int64
}

// start is how often a record was started.
type start struct {
	job       uint64
	count     int
	submitted int64 // Unix milliseconds
}

// New returns a shadow; Run has it work.
func New(room Room) *Shadow { return &Shadow{room: room, shown: make(chan shown, 1)} }

// Works reports whether a policy is being tried.
func (s *Shadow) Works() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.works
}

// Inputs returns the optional inputs that the pictures given to Show should have.
func (s *Shadow) Inputs() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.works {
		return nil
	}
	return s.inputs
}

// Show tells of a cycle that a policy has just decided, and of what it took. It copies the picture if the shadow has
// time for it, and never waits.
func (s *Shadow) Show(picture *abi.Picture, plan *abi.Plan, took time.Duration, fuel int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.works {
		return
	}
	if !slices.Contains(s.inputs, abi.InputComponents) {
		plan = withoutComponents(picture, plan)
	}
	cycle := shown{at: picture.Now, started: startsOf(picture, plan), took: took, fuel: fuel}
	if !s.waits {
		if s.starts += len(cycle.started); s.starts <= maxLate {
			s.late = append(s.late, cycle)
		}
		s.account.report.Skipped++
		return
	}
	encoded := make([]byte, picture.Size())
	picture.Encode(encoded)
	own, err := abi.OpenPicture(encoded)
	if err != nil {
		return // no policy could read it either
	}
	own.Data = picture.Data.Clone()
	cycle.picture, cycle.nodes, s.waits = own, placed(plan), false
	s.shown <- cycle
}

// withoutComponents leaves heterogeneous jobs out of the comparison with a policy that does not see them.
func withoutComponents(picture *abi.Picture, plan *abi.Plan) *abi.Plan {
	if picture.Components.Len() == 0 {
		return plan
	}
	hidden, rest := make(map[uint32]bool, picture.Components.Len()), *plan
	for _, row := range picture.Components.Job {
		hidden[row] = true
	}
	rest.Proposals = slices.DeleteFunc(slices.Clone(plan.Proposals), func(p abi.Proposal) bool { return hidden[p.Job] })
	return &rest
}

// Run asks the policy of the room until ctx is done, and then returns nil.
func (s *Shadow) Run(ctx context.Context) error {
	defer s.stand(false)
	for {
		changed := s.room.Changed()
		policy, at, done := s.room.Shadow()
		if policy != nil {
			s.begin(policy, at)
		}
		s.stand(policy != nil)
		select {
		case <-ctx.Done():
			done()
			return nil
		case <-changed:
			done()
		case cycle := <-s.shown:
			var rest time.Duration
			if policy != nil {
				rest = restFactor * s.ask(ctx, policy, cycle)
			}
			done()
			if !chans.Await(ctx, time.After(rest)) {
				return nil
			}
		}
	}
}

// stand says whether there is a policy, which has nothing to do then.
func (s *Shadow) stand(works bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, cycle := range s.late {
		s.account.pass(cycle)
	}
	s.works, s.waits, s.late, s.starts = works, works && len(s.shown) == 0, nil, 0
}

// begin opens a new account for a new activation, and copies the policy's state.
func (s *Shadow) begin(policy *plugin.Plugin, at core.Activation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.account.index != at.Index {
		s.account = account{index: at.Index, report: Report{Policy: at.PluginRef, Since: time.Now()}}
		s.inputs, s.state = policy.Manifest().Inputs, s.room.Data(policy).State()
	}
}

// ask gives one picture to the policy and returns how long it took.
func (s *Shadow) ask(ctx context.Context, policy *plugin.Plugin, cycle shown) time.Duration {
	policy.Retry()
	if policy.Open() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.account.report.Skipped++
		s.account.pass(cycle)
		return 0
	}
	cycle.picture.Data = abi.NewData(s.state, cycle.picture.Data.Feeds()...)
	began := time.Now()
	plan, err := policy.Cycle(ctx, cycle.picture)
	took := time.Since(began)
	if ctx.Err() != nil {
		return 0
	}
	if err == nil {
		if err = plancheck.Check(cycle.picture, plan); err != nil {
			policy.Strike(plugin.FaultMalformed, err)
		}
	}
	fuel := policy.Stats().LastFuel
	if err == nil {
		s.state, err = s.state.With(plan.State)
	} else if s.worksWithoutJobs(ctx, policy, cycle.picture) {
		policy.Reset() // a user's job is the cause, which must not end the trial
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.account.report.Faults++
		s.account.report.LastFault = err.Error()
		s.account.pass(cycle)
		return took
	}
	s.account.compare(cycle, plan, took, fuel)
	return took
}

// worksWithoutJobs reports whether a policy has valid plans for an input without its jobs, and for a synthetic job.
func (s *Shadow) worksWithoutJobs(ctx context.Context, policy *plugin.Plugin, picture *abi.Picture) bool {
	empty := *picture
	empty.Jobs, empty.Running, empty.Finished = abi.JobColumns{}, abi.RunningColumns{}, abi.FinishedColumns{}
	empty.Components, empty.Alternatives = abi.ComponentColumns{}, abi.AlternativeColumns{}
	empty.Promises, empty.Reclaims.Job = abi.PromiseColumns{}, nil
	job := synthetic.Job{ID: 1, User: "trial", Name: "trial", Limit: time.Hour}
	plain := synthetic.New().Nodes(1, 4, 4096).Queue(job)
	for _, input := range []*abi.Picture{&empty, plain.Picture()} {
		input.Data = abi.NewData(s.state, picture.Data.Feeds()...)
		if plan, err := policy.ProbePolicy(ctx, input); err != nil || plancheck.Check(input, plan) != nil {
			return false
		}
	}
	return true
}

// Report says what came of it so far on this leader. It is the zero value where no policy is tried.
func (s *Shadow) Report() Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.works {
		return Report{}
	}
	return s.account.read()
}
