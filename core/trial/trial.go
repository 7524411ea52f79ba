package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Config is what a plugin is tried with.
type Config struct {
	Feeds map[string][]byte // the content of data feeds, by name

	Host   *plugin.Host
	Limits plugin.Limits   // Strikes do not count: a trial goes on after a fault
	Config json.RawMessage // the plugin's configuration; empty: {}
	Grant  bool            // give it what it asks for
	Nodes  int             // of the made-up cluster
	Jobs   int             // that wait there

	ExtraGrants []string // that an operator adds to those of the manifest

	// These replace the synthetic inputs of Check.
	Submission *abi.AdmissionRequest // for an admission rule
	Node       *abi.CheckRequest     // for a health check
}

// Report is what came of a trial.
type Report struct {
	Manifest    abi.Manifest
	SHA256      string
	Bytes       int
	Load        time.Duration // compiling, or finding it compiled, a first instance and its manifest
	Start       time.Duration // another instance, with its configuration
	MemoryBytes int64         // of the instance that had the most
	Calls       []Call
	Problems    []Problem
	Warnings    []Problem // suspicious, but allowed
	Actions     []Action  // of an automation, in order
}

// Call is one question, asked several times.
type Call struct {
	Question string // "a full cluster"
	Rounds   int
	Median   time.Duration
	Slowest  time.Duration
	Fuel     int64  // units, of the round that took the most
	Answer   string // in a few words
}

// Problem is a rule that the plugin breaks.
type Problem struct {
	Question string // in which it showed; empty: before any
	Text     string // one sentence
	Trace    string // the stack trace of a fault
}

// mostStrikes keeps the circuit closed, however much fails in a trial.
const mostStrikes = 1 << 20

// trial is a plugin while it is tried.
type trial struct {
	config Config
	plugin *plugin.Plugin
	report Report
	data   *abi.Data // the feeds, and an empty state
}

// open loads the plugin. An error says in a sentence why the host does not take it.
func open(ctx context.Context, name string, module []byte, config Config) (*trial, error) {
	config.Limits.Strikes = mostStrikes
	began := time.Now()
	loaded, err := config.Host.Load(ctx, name, module, config.Limits)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	t := &trial{config: config, plugin: loaded, report: Report{
		Manifest: loaded.Manifest(), SHA256: loaded.SHA256(), Bytes: len(module), Load: time.Since(began),
	}}
	if t.data, err = newData(config.Feeds, t.report.Manifest.Inputs); err != nil {
		t.close(ctx)
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	began = time.Now()
	if err := t.renew(ctx); err != nil {
		t.close(ctx)
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	t.report.Start = time.Since(began)
	return t, nil
}

// renew makes the next call find a fresh instance that has its configuration.
func (t *trial) renew(ctx context.Context) error {
	grants := slices.Concat(t.grants(), plugin.StateGrants(t.report.Manifest)) // no real state is here
	return t.plugin.Configure(ctx, plugin.Settings{Config: t.config.Config, Grants: slices.Compact(slices.Sorted(slices.Values(grants)))})
}

func (t *trial) close(ctx context.Context) {
	_ = t.plugin.Close(context.WithoutCancel(ctx)) // nobody else has it
}

// Check asks the plugin what its kind is asked, on clusters and nodes of several sorts, and holds
// each answer against the rules: well formed, legal, the same for the same question also in
// another instance. An error means that the host does not take the plugin, or that ctx is done.
func Check(ctx context.Context, name string, module []byte, config Config) (*Report, error) {
	t, err := open(ctx, name, module, config)
	if err != nil {
		return nil, err
	}
	defer t.close(ctx)
	if kind := t.report.Manifest.Kind; config.Submission != nil && kind != abi.KindAdmission || config.Node != nil && kind != abi.KindCheck {
		return nil, core.Errorf(core.Invalid, "%s is of kind %s: a submission is for admission rules, and facts are for health checks", name, kind)
	}
	for _, question := range t.questions() {
		t.try(ctx, question)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}
	if t.report.Manifest.Kind == abi.KindPolicy && len(t.report.Problems) == 0 {
		t.warnOfOmissions(ctx)
	}
	return &t.report, nil
}

// question is asked by ask, which returns the answer in bytes to compare and in a few words. wrong is
// a rule that it breaks.
type question struct {
	name string
	ask  func(context.Context) (answer []byte, words string, wrong error)
}

// rounds of each question: the last is asked of a fresh instance.
const rounds = 4

func (t *trial) try(ctx context.Context, q question) {
	call := Call{Question: q.name}
	var first []byte
	var took []time.Duration
	for round := range rounds {
		if round == rounds-1 {
			if err := t.renew(ctx); err != nil {
				t.problem(q.name, "it failed to start a second time: %w", err)
				break
			}
		}
		began := time.Now()
		answer, words, wrong := q.ask(ctx)
		took = append(took, time.Since(began))
		stats := t.plugin.Stats()
		call.Fuel = max(call.Fuel, stats.LastFuel)
		t.report.MemoryBytes = max(t.report.MemoryBytes, int64(stats.MemoryPages)<<16)
		if ctx.Err() != nil {
			return
		}
		if wrong != nil {
			t.problem(q.name, "%w", wrong)
			call.Answer = "broke a rule"
			break
		}
		if round == 0 {
			first, call.Answer = slices.Clone(answer), words
		} else if !slices.Equal(first, answer) {
			where := "in the same instance"
			if round == rounds-1 {
				where = "in another instance"
			}
			t.problem(q.name, "nondeterministic result for the same input %s: keep no state between calls, and do not range over maps", where)
			break
		}
	}
	call.Rounds = len(took)
	call.Median, call.Slowest = spread(took)
	t.report.Calls = append(t.report.Calls, call)
}

func (t *trial) problem(question, format string, args ...any) {
	err := fmt.Errorf(format, args...)
	t.report.Problems = append(t.report.Problems, Problem{question, err.Error(), plugin.StackTrace(err)})
}

func (t *trial) questions() []question {
	if request := t.config.Submission; request != nil {
		return []question{t.admission("your submission", t.complete(*request))}
	}
	if request := t.config.Node; request != nil {
		return []question{t.healthCheck("your facts", request)}
	}
	switch t.report.Manifest.Kind {
	case abi.KindAutomation:
		return t.reactions()
	case abi.KindGate:
		return t.queues()
	case abi.KindCheck:
		return t.nodes()
	case abi.KindAdmission:
		return t.submissions()
	}
	return t.clusters()
}
