package plugincmd

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/trial"
	"github.com/rowelhq/rowel/sdk/abi"
)

// pluginReplayOutput is the JSON output of plugin replay.
type pluginReplayOutput struct {
	Plugin      string                  `json:"plugin"`       // name and version of the replayed policy
	SHA256      string                  `json:"sha256"`       // checksum of its module
	Recorded    []recordedPolicyOutput  `json:"recorded"`     // policies in the recording
	Missed      uint64                  `json:"missed"`       // calls that were dropped during recording
	CutShort    bool                    `json:"cut_short"`    // the recording is truncated
	SamePlugin  bool                    `json:"same_plugin"`  // the recording has calls of this module, and only those were replayed
	Calls       int                     `json:"calls"`        // number of replayed calls
	EqualPlans  int                     `json:"equal_plans"`  // calls with the recorded plan
	EqualFuel   int                     `json:"equal_fuel"`   // calls with the recorded fuel
	Then        timingOutput            `json:"then"`         // cost of the recorded calls
	Now         timingOutput            `json:"now"`          // cost of the replayed calls
	Differences []cycleDifferenceOutput `json:"differences"`  // calls whose result differs
	Faults      []faultOutput           `json:"faults"`       // distinct faults of the recording, then of the replay
	EqualFaults int                     `json:"equal_faults"` // calls among equal_plans that failed both times
	Skipped     int                     `json:"skipped"`      // calls not replayed because the policy repeatedly ran out of time or fuel
}

type recordedPolicyOutput struct {
	Policy string     `json:"policy"` // plugin name and version
	SHA256 string     `json:"sha256"` // checksum of the module
	Calls  int        `json:"calls"`  // number of recorded calls
	First  *time.Time `json:"first"`  // time of the first call
	Last   *time.Time `json:"last"`   // time of the last call
}

type timingOutput struct {
	MedianSeconds  float64 `json:"median_seconds"`  // median time of a call
	SlowestSeconds float64 `json:"slowest_seconds"` // longest time of a call
	Fuel           int64   `json:"fuel"`            // total fuel of the calls
}

type cycleDifferenceOutput struct {
	Cycle     uint64                `json:"cycle"`      // number of the scheduling cycle, or of an automation's call
	At        *time.Time            `json:"at"`         // time of the recorded call
	FuelThen  int64                 `json:"fuel_then"`  // recorded fuel
	FuelNow   int64                 `json:"fuel_now"`   // replayed fuel
	FaultThen *string               `json:"fault_then"` // recorded fault; null: the call succeeded
	FaultNow  *string               `json:"fault_now"`  // replayed fault; null: the call succeeded
	Jobs      []jobDifferenceOutput `json:"jobs"`       // jobs whose decision differs
	StateKeys []string              `json:"state_keys"` // state keys that were written differently

	Actions []actionDifferenceOutput `json:"actions"` // actions and timers of an automation that differ
}

type actionDifferenceOutput struct {
	Job  uint64 `json:"job"`  // job ID; 0: the action is not about a job
	Then string `json:"then"` // recorded action; empty: none
	Now  string `json:"now"`  // replayed action; empty: none
}

type jobDifferenceOutput struct {
	Job  uint64 `json:"job"`  // job ID
	Then string `json:"then"` // recorded decision
	Now  string `json:"now"`  // replayed decision
}

func pluginReplayCommand() *cli.Command {
	return &cli.Command{
		Name:      "replay",
		Usage:     "replay recorded calls against a policy or an automation",
		ArgsUsage: "FILE.wasm|NAME RECORDING",
		Description: command.Manual(`Calls a policy with the inputs of a recording, and compares its plans with the
recorded ones. If the recording has calls of the same module, only those are replayed, and plans and fuel must
be identical. For any other module, the command lists the decisions that differ. Faults are shown with stack
traces. It needs no cluster. For an automation, it compares the actions, the timer and the state changes.
NAME is a shipped plugin: see rowel plugin install --help.`,
			`rowel plugin replay mypolicy.wasm cycles.bin
			rowel plugin replay mypolicy-2.wasm cycles.bin --config mypolicy.json --json`,
			"0 no differences", "1 the results differ", command.ExitUsage,
			"65 an input file is invalid, or the policy rejects its configuration", exitNoModule),
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name:  "config",
				Usage: "`FILE.json` configuration of the plugin (default: the recorded one)",
			},
			command.JSONFlag(),
		},
		Before: command.Args(2, 2),
		Action: pluginReplay,
	}
}

func pluginReplay(c *cli.Context) error {
	module, err := FindModule(c, c.Args().First())
	native := FallBackToNative(c, c.Args().First(), err)
	if err != nil && !native {
		return err
	}
	var settings string
	if path := c.String("config"); path != "" {
		if settings, err = ReadPluginConfig(path); err != nil {
			return err
		}
	}
	from, err := os.Open(c.Args().Get(1))
	if err != nil {
		return core.Errorf(core.Invalid, "read the recording: %w", command.TrimPathError(err))
	}
	defer from.Close()
	host, err := OpenHost(c.Context, "", nil)
	if err != nil {
		return err
	}
	var replayed *trial.Replay
	if native {
		replayed, err = trial.ReplayedNatively(c.Context, host, []byte(settings), from)
	} else {
		replayed, err = trial.Replayed(c.Context, host, c.Args().First(), module, []byte(settings), from)
	}
	if err != nil {
		return err
	}
	if replayed.CutShort != nil {
		command.Warn(c.App.ErrWriter, replayed.CutShort.Error())
	}
	if replayed.Skipped > 0 {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("%d calls not replayed: the policy repeatedly ran out of time or fuel", replayed.Skipped))
	}
	err = command.Printf(c, toPluginReplayOutput(replayed), "%s", replayText(replayed))
	if err == nil && len(replayed.Differences)+replayed.Skipped > 0 {
		return command.ExitWith(core.ExitFailure)
	}
	return err
}

// shownDifferences limits the rows of the table of differences.
const shownDifferences = 20

func replayText(r *trial.Replay) string {
	var b strings.Builder
	var recorded []string
	for _, of := range r.Recorded {
		recorded = append(recorded,
			fmt.Sprintf("%d calls of %s from %s to %s", of.Calls, of.Policy, notation.Time(of.First), notation.Time(of.Last)))
	}
	if r.Missed > 0 {
		recorded = append(recorded, fmt.Sprintf("%d calls were dropped", r.Missed))
	}
	policy := r.Policy.String()
	if r.SHA256 == "" {
		policy += ", as native code"
	} else if r.Same {
		policy += ", the recorded module"
	}
	results := "plans"
	if r.Kind == abi.KindAutomation {
		results = "answers"
	}
	lines := [][2]string{
		{"recorded", strings.Join(recorded, "; ")},
		{"replayed", fmt.Sprintf("%d calls with %s", r.Calls, policy)},
		{results, plansText(r)},
		{
			"fuel",
			fmt.Sprintf("%s; %s million units recorded, %s replayed", equalText(r.EqualFuel, r.Calls), megafuel(r.Then.Fuel), megafuel(r.Now.Fuel)),
		},
		{"time", fmt.Sprintf("median %v recorded, %v replayed; slowest %v recorded, %v replayed",
			RoundTime(r.Then.Median), RoundTime(r.Now.Median), RoundTime(r.Then.Slowest), RoundTime(r.Now.Slowest))},
	}
	for _, line := range lines {
		fmt.Fprintf(&b, "%-9s %s\n", line[0], view.Printable(line[1]))
	}
	b.WriteString(faultsText(r.Faults))
	return b.String() + differencesText(r.Differences)
}

func equalText(equal, of int) string {
	if equal == of {
		return "all equal"
	}
	return fmt.Sprintf("%d equal, %d differ", equal, of-equal)
}

func differencesText(differences []trial.Difference) string {
	rows := view.NewTable(view.Right("CYCLE"), view.Left("TIME"), view.Right("JOB"), view.Left("THEN"), view.Left("NOW"))
	left := 0
	add := func(d trial.Difference, job, then, now string) {
		if len(rows.Rows) == shownDifferences {
			left++
			return
		}
		rows.Add(fmt.Sprint(d.Cycle), notation.Time(d.At), job, then, now)
	}
	for _, d := range differences {
		switch {
		case d.FaultThen != d.FaultNow:
			add(d, "", faultText(d.FaultThen), faultText(d.FaultNow))
		case len(d.StateKeys) > 0:
			add(d, "", "", fmt.Sprintf("writes %d state keys differently, first %q", len(d.StateKeys), d.StateKeys[0]))
		case len(d.Jobs)+len(d.Actions) == 0:
			add(d, "", fmt.Sprintf("%d units of fuel", d.FuelThen), fmt.Sprintf("%d units", d.FuelNow))
		}
		for _, job := range d.Jobs {
			if d.FaultThen == d.FaultNow {
				add(d, fmt.Sprint(job.Job), orNothing(job.Then), orNothing(job.Now))
			}
		}
		for _, action := range d.Actions {
			job := ""
			if action.Job != 0 {
				job = fmt.Sprint(action.Job)
			}
			add(d, job, shortAction(orNothing(action.Then)), shortAction(orNothing(action.Now)))
		}
	}
	return shortenedText(rows, left)
}

func faultText(kind string) string {
	if kind == "" {
		return "answers"
	}
	return "fails: " + kind
}

func orNothing(decision string) string {
	return cmp.Or(decision, "no decision")
}

func toPluginReplayOutput(r *trial.Replay) pluginReplayOutput {
	took := func(t trial.Took) timingOutput { return timingOutput{t.Median.Seconds(), t.Slowest.Seconds(), t.Fuel} }
	out := pluginReplayOutput{
		Plugin: r.Policy.String(), SHA256: r.SHA256, Recorded: []recordedPolicyOutput{}, Missed: r.Missed,
		CutShort:   r.CutShort != nil,
		SamePlugin: r.Same, Calls: r.Calls, EqualPlans: r.EqualPlans, EqualFuel: r.EqualFuel,
		Then: took(r.Then), Now: took(r.Now), Differences: []cycleDifferenceOutput{},
		EqualFaults: r.EqualFaults, Skipped: r.Skipped,
		Faults: view.List(r.Faults, func(f trial.Fault) faultOutput { return faultOutput(f) }),
	}
	for _, of := range r.Recorded {
		out.Recorded = append(out.Recorded,
			recordedPolicyOutput{of.Policy.String(), of.SHA256, of.Calls, view.TimeOrNull(of.First), view.TimeOrNull(of.Last)})
	}
	for _, d := range r.Differences {
		out.Differences = append(out.Differences, cycleDifferenceOutput{
			Cycle: d.Cycle, At: view.TimeOrNull(d.At), FuelThen: d.FuelThen, FuelNow: d.FuelNow,
			FaultThen: view.OrNull(d.FaultThen), FaultNow: view.OrNull(d.FaultNow),
			StateKeys: append([]string{}, d.StateKeys...),
			Jobs:      view.List(d.Jobs, func(j trial.JobDifference) jobDifferenceOutput { return jobDifferenceOutput(j) }),
			Actions:   view.List(d.Actions, func(a trial.ActionDifference) actionDifferenceOutput { return actionDifferenceOutput(a) }),
		})
	}
	return out
}
