// Package gate is the stage between the window and the policy's input, in clusters that have scheduling rules. A rule
// is a gate in the ABI. A pass has these phases:
//
//  1. The Counter sums what the rules count of running jobs, and the Scorer asks for the scores that order the queue.
//  2. Stage.Select calls the rules in order, removes the jobs that they defer from the window, and the nodes that they
//     exclude from the jobs' sets (selection.go). It then looks beyond the verdicts that end with running jobs (lookahead.go).
//  3. The policy plans. If it preempts, Costs asks which jobs are cheapest, and it plans again.
//  4. Stage.Review and Stage.CheckClaims truncate the plan where its own starts have outdated the verdicts. Another pass
//     plans the rest.
//
// A job reaches the policy only with a verdict of every rule. Verdicts are reused until an input changes, and for
// verdictLife at most. Failures keeps a job for which a rule fails from affecting the others.
package gate

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// verdictLife bounds how late a rule sees the passage of time and the values of health checks.
const verdictLife = 5 * time.Second

// Gate is scheduler.Gate.
type Gate struct {
	Name    string
	Edition [2]uint64
	Inputs  []string
	Deny    bool
	Call    func(context.Context, *abi.GateRequest) (abi.GateAnswer, error)
	Shadow  func(core.ShadowFinding)
}

// Has reports whether the rule declares an input.
func (g *Gate) Has(input string) bool { return slices.Contains(g.Inputs, input) }

// activation identifies the rule's activation. The rest of its Edition changes with a reset, which keeps the last verdicts.
func (g *Gate) activation() uint64 { return g.Edition[0] }

// editionHash changes with all of its Edition.
func (g *Gate) editionHash() uint64 { return mix(mix(0, g.Edition[0]), g.Edition[1]) }

// seesAllJobs reports whether the rule's verdict on one job may depend on the other jobs of the request.
func (g *Gate) seesAllJobs() bool { return g.Has(abi.InputRunning) || g.Has(abi.InputState) }

// dependsOnRunningJobs reports whether the rule's verdicts may change when a job starts or ends.
func (g *Gate) dependsOnRunningJobs() bool {
	return g.Has(abi.InputCounts) || g.Has(abi.InputRunning) || g.Has(abi.InputFree)
}

// ruleKey tells a shadow rule from the active one of its name.
type ruleKey struct {
	name   string
	shadow bool
}

func (g *Gate) key() ruleKey { return ruleKey{name: g.Name, shadow: g.Shadow != nil} }

// Cycle is the input of the calls of rules in one cycle.
type Cycle struct {
	Gates     []Gate
	View      *state.View
	Values    func(node string) map[string]float64 // nil: there are none
	JobValues func(*core.Job) map[string]float64   // likewise
	TimeZone  string                               // as a POSIX TZ rule
	Counts    *Counts                              // nil: no rule counts
	Failures  *Failures                            // nil: each call has its own

	// Forecast says that the time or the jobs may not be real. Failures is then only read.
	Forecast bool
}

// place is a job in one of its partitions.
type place struct {
	job       core.JobID
	partition string
}

// Because returns the pending reason for a rule's sentence.
func Because(message string) cluster.Verdict {
	return cluster.Why(core.ReasonPolicy, "gate_deferred", message)
}
