// Package checkup runs the active health checks on an agent's node, each at its interval, and keeps their
// latest results for the next heartbeat. The controller decides what follows from them.
//
// Each module is downloaded once and cached by digest. Only one check runs at a time, to leave the node to
// its jobs.
package checkup

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Order is one check that is active.
type Order struct {
	core.Activation
	Signature  string // of its module, in minisign's form
	ResetIndex uint64 // changes when an operator closes its circuit
	Claim      uint64 // the check has the node to itself and is to be asked now; 0: it has not

	plugin string // the name of the shadow check's plugin
}

// Shadow renames the order to core.ShadowSlot, which keeps it and its reports apart from the active check of its name.
func (o *Order) Shadow() { o.plugin, o.Name = o.Name, core.ShadowSlot }

// Config is what a Checkup goes by. All but Trusted and Commands is needed.
type Config struct {
	Node    string
	Dir     string // keeps modules and their machine code; nobody else may write there
	Limits  plugin.Limits
	Trusted plugin.Trust
	// Feeds supplies data feeds; nil: there are none.
	Feeds FeedSource
	// Fetch returns the module of an activation from some controller.
	Fetch func(ctx context.Context, a *core.Activation) ([]byte, error)
	// Facts measures the node.
	Facts  func(ctx context.Context) abi.Facts
	Logger hclog.Logger

	Commands []Command
}

// pace is every duration that is nobody's business but this package's and its tests'.
type pace struct {
	spread time.Duration // over which agents that learn of a check at the same time fetch it
	retry  time.Duration // after a check could not be started; it doubles, up to ten times this
	again  time.Duration // between two answers of a check that has the node to itself, or confirms a failure
}

// Checkup asks checks. Its methods may be called from any goroutine.
type Checkup struct {
	config Config
	pace   pace
	store  *store
	turn   chan struct{} // holds a token while no guest works or is compiled
	news   chan struct{} // holds a token while a report may matter to the leader
	wake   chan struct{} // holds a token while Run has to look at the orders

	runners map[string]*runner // by command name

	mu      sync.Mutex
	told    bool                        // guarded by mu; the leader has said what is active
	orders  []Order                     // guarded by mu; those of its last word
	reports map[string]core.CheckReport // guarded by mu; by check

	examiners map[string]*examiner // guarded by mu; the last that was started for each check
}

// New opens the directory. It starts nothing.
func New(config Config) (*Checkup, error) {
	store, err := openStore(config)
	if err != nil {
		return nil, err
	}
	c := &Checkup{
		config: config, store: store, pace: pace{spread: 2 * time.Second, retry: 30 * time.Second, again: time.Second},
		turn: make(chan struct{}, 1), news: make(chan struct{}, 1), wake: make(chan struct{}, 1),
		reports: map[string]core.CheckReport{}, runners: newRunners(config.Commands), examiners: map[string]*examiner{},
	}
	c.turn <- struct{}{}
	return c, nil
}

// Use replaces the checks that are asked. What the others said is forgotten.
func (c *Checkup) Use(orders []Order) {
	c.mu.Lock()
	c.told, c.orders = true, orders
	for check, report := range c.reports {
		if order := c.order(check); order == nil || order.Index != report.Index {
			delete(c.reports, check)
		}
	}
	c.mu.Unlock()
	chans.Notify(c.wake)
}

// order returns what is wanted of a check, or nil. The caller holds mu.
func (c *Checkup) order(check string) *Order {
	for i := range c.orders {
		if c.orders[i].Name == check {
			return &c.orders[i]
		}
	}
	return nil
}

// Reports returns the last word of each check, in the order in which they are active.
func (c *Checkup) Reports() []core.CheckReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	var reports []core.CheckReport
	for _, order := range c.orders {
		if report, asked := c.reports[order.Name]; asked {
			reports = append(reports, report)
		}
	}
	return reports
}

// News returns a channel that holds a token when the leader should have the reports before the next
// heartbeat is due.
func (c *Checkup) News() <-chan struct{} { return c.news }

// Run asks the checks until ctx is done.
func (c *Checkup) Run(ctx context.Context) {
	asked := map[string]*examiner{}
	defer func() {
		for _, e := range asked {
			e.stop()
		}
	}()
	for {
		c.mu.Lock()
		told, orders := c.told, c.orders
		c.mu.Unlock()
		wanted := map[string]bool{}
		for _, order := range orders {
			wanted[order.Name] = true
			e := asked[order.Name]
			if e != nil && e.order.Index != order.Index {
				e.stop()
				e = nil
			}
			if e == nil {
				asked[order.Name] = c.examine(ctx, order)
				continue
			}
			e.tell(order)
		}
		for check, e := range asked {
			if !wanted[check] {
				e.stop()
				delete(asked, check)
			}
		}
		if told {
			c.store.prune(orders)
		}
		if !chans.Await(ctx, c.wake) {
			return
		}
	}
}

// note keeps what a check said, unless that is no longer asked for.
func (c *Checkup) note(report core.CheckReport, order *Order) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.order(report.Check); now == nil || now.Index != report.Index {
		return
	}
	report.CountFrom(c.reports[report.Check])
	c.reports[report.Check] = report
	routine := order.Routine.WithDefaults()
	if slices.Contains([]uint32{1, routine.FailAfter, routine.RecoverAfter}, report.InARow) || report.Claim != 0 {
		chans.Notify(c.news)
	}
}
