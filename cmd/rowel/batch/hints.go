package batch

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// hintOptions pass hints to the scheduling policy.
func hintOptions() []Option {
	return []Option{
		{
			Name: "policy-hint", Value: "KEY=VALUE", Variable: "SBATCH_POLICY_HINT", Repeatable: true,
			Usage: "hint for the scheduling policy; repeatable", set: (*Request).setPolicyHint,
		},
		{
			Name: "switches", Value: "COUNT[@TIME]", Variable: "SBATCH_SWITCHES", set: (*Request).setSwitches,
			Usage: "maximum leaf switches to span, and how long to wait for that; requires a topology policy",
		},
		{
			Name: "segment", Value: "NODES", Variable: "SBATCH_SEGMENT", set: (*Request).setSegment,
			Usage: "size of the node groups that must each fit in one block; requires a topology policy",
		},
		{
			Name: core.HintSpreadSegments, Usage: "with --segment, give each segment a base block of its own",
			set: func(r *Request, _ string) error { return r.setHint(core.HintSpreadSegments, "1") },
		},
		{
			Name: core.HintConsolidateSegments, Usage: "with --segment, keep all segments in the smallest block that can hold them",
			set: func(r *Request, _ string) error { return r.setHint(core.HintConsolidateSegments, "1") },
		},
	}
}

// ApplyHintVariables reads Slurm's input variables for --switches and --segment. The prefix is SBATCH, SALLOC or,
// for srun, SLURM.
func (r *Request) ApplyHintVariables(prefix string, environment []string) error {
	current := variableMap(environment)
	for _, variable := range []struct {
		name string
		set  func(string) error
	}{
		{prefix + "_REQ_SWITCH", r.setSwitches},
		{prefix + "_WAIT4SWITCH", r.setSwitchesWait},
		{strings.Replace(prefix, "SLURM", "SRUN", 1) + "_SEGMENT_SIZE", r.setSegment},
	} {
		if value := current[variable.name]; value != "" {
			if err := variable.set(value); err != nil {
				return fmt.Errorf("%s: %w", variable.name, err)
			}
		}
	}
	return nil
}

func (r *Request) setHint(key, value string) error {
	r.terms.Hints = r.terms.Hints.With(key, value)
	return r.terms.Hints.Validate()
}

func (r *Request) setPolicyHint(text string) error {
	key, value, _ := strings.Cut(text, "=")
	return r.setHint(key, value)
}

func (r *Request) setSegment(text string) error { return r.setHint(core.HintSegment, text) }

func (r *Request) setSwitches(text string) error {
	count, wait, timed := strings.Cut(text, "@")
	if err := r.setHint(core.HintSwitches, count); err != nil || !timed {
		return err
	}
	return r.setSwitchesWait(wait)
}

func (r *Request) setSwitchesWait(text string) error {
	wait, err := notation.ParseTimeLimit(text)
	if err != nil {
		return err
	}
	seconds := int64(wait / time.Second)
	if wait == core.Unlimited && !strings.Contains(text, "0") { // the word, not a zero time
		seconds = math.MaxInt32
	}
	return r.setHint(core.HintSwitchesWait, strconv.FormatInt(seconds, 10))
}
