package plugincmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/trial"
)

// pluginCheckOutput is the JSON output of plugin check.
type pluginCheckOutput struct {
	Name         string                `json:"name"`          // plugin name
	Version      string                `json:"version"`       // plugin version
	Kind         string                `json:"kind"`          // policy, admission, check or automation
	Description  string                `json:"description"`   // from the manifest
	ConfigSchema *string               `json:"config_schema"` // JSON Schema of the configuration; null: it takes none
	Grants       []string              `json:"grants"`        // requested grants
	OnFailure    *string               `json:"on_failure"`    // effect of a failed call; null for a policy
	SHA256       string                `json:"sha256"`        // checksum of the module
	Bytes        int                   `json:"bytes"`         // size of the module
	LoadSeconds  float64               `json:"load_seconds"`  // time to compile and load the module
	StartSeconds float64               `json:"start_seconds"` // time to start and configure an instance
	MemoryBytes  int64                 `json:"memory_bytes"`  // peak memory of an instance
	Calls        []pluginCallOutput    `json:"calls"`         // one for each test input
	Problems     []pluginProblemOutput `json:"problems"`      // rule violations, which fail the check
	Warnings     []pluginProblemOutput `json:"warnings"`      // suspicious but valid behaviour
	Inputs       []string              `json:"inputs"`        // optional inputs that the plugin declares
	Actions      []pluginActionOutput  `json:"actions"`       // actions that an automation proposed
}

type pluginCallOutput struct {
	Question       string  `json:"question"`        // description of the input
	Rounds         int     `json:"rounds"`          // number of calls
	MedianSeconds  float64 `json:"median_seconds"`  // median time of a call
	SlowestSeconds float64 `json:"slowest_seconds"` // longest time of a call
	Fuel           int64   `json:"fuel"`            // highest fuel of a call
	Answer         string  `json:"answer"`          // summary of the result
}

type pluginProblemOutput struct {
	Question string `json:"question"`        // input that revealed it; empty: before the first call
	Text     string `json:"text"`            // message
	Trace    string `json:"trace,omitempty"` // stack trace of a fault
}

const exitViolation = "65 the file is not a plugin, or the plugin misbehaves"

func pluginCheckCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "test a plugin on synthetic input or your own",
		ArgsUsage: "./DIR|FILE.wasm|FILE.lua|NAME",
		Description: command.Manual(`Loads the plugin with a controller's limits, prints its manifest and costs, and calls it on synthetic input or on your
own. It reports invalid or nondeterministic answers, faults with their stack trace, and policies that leave runnable jobs
beside idle nodes without a reason. It needs no cluster. An automation gets a stream of events; its actions
are printed, and one without a grant fails the check.
NAME is a shipped plugin: see rowel plugin install --help.`,
			`rowel plugin check patience.wasm
			rowel plugin check patience.wasm --nodes 5000 --jobs 10000 --config patience.json`,
			"0 no problems found", command.ExitUsage, exitViolation, exitNoModule),
		Flags:  append(append(ownInputFlags(), trialFlags()...), extraGrantFlag(), command.JSONFlag()),
		Action: pluginCheck,
	}
}

// trialFlags returns the flags of the commands that run a plugin locally.
func trialFlags() []cli.Flag {
	return []cli.Flag{
		&cli.IntFlag{Name: "nodes", Value: 1000, Usage: "`N` nodes in the synthetic cluster (default: 1000)"},
		&cli.IntFlag{Name: "jobs", Value: 1000, Usage: "`N` pending jobs in the synthetic cluster (default: 1000)"},
		&cli.StringFlag{Name: "config", Usage: "`FILE.json` configuration of the plugin (default: {})"},
		&cli.BoolFlag{Name: "grant", Usage: "give the plugin all the grants that it requests"},
		fileFlag(),
		FeedFlag(),
		&cli.StringFlag{
			Name: "memory", Value: "256MiB",
			Usage: "`SIZE` memory limit, like plugins.memory (default: 256MiB)",
		},
		&cli.Int64Flag{
			Name: "fuel", Value: 20_000,
			Usage: "`N` fuel limit per call in millions of units, like plugins.fuel (default: 20000)",
		},
		&cli.DurationFlag{
			Name: "deadline", Value: 5 * time.Second,
			Usage: "`TIME` timeout per call, like plugins.deadline (default: 5s)",
		},
	}
}

// maxSyntheticRows keeps a synthetic cluster within a laptop's memory.
const maxSyntheticRows = 1_000_000

// openTrial reads the module and builds the trial configuration from the flags.
func openTrial(c *cli.Context) (module []byte, setup trial.Config, err error) {
	if err := command.WantArgs(c, 1, 1); err != nil {
		return nil, setup, err
	}
	for _, name := range []string{"nodes", "jobs"} {
		if n := c.Int(name); n < 1 || n > maxSyntheticRows {
			return nil, setup,
				command.UsageErrorf("%s: --%s must be from 1 to %d, not %d", command.Name(c), name, maxSyntheticRows, n)
		}
	}
	memory, err := config.ParseSize(c.String("memory"))
	if err != nil {
		return nil, setup, command.UsageErrorf("%s: --memory: %w", command.Name(c), err)
	}
	fuel, deadline := c.Int64("fuel"), c.Duration("deadline")
	if fuel < 1 || fuel > 1_000_000 || deadline <= 0 {
		return nil, setup, command.UsageErrorf("%s: --fuel must be from 1 to 1000000, and --deadline must be positive",
			command.Name(c))
	}
	setup = trial.Config{
		Limits: plugin.Limits{Memory: int64(memory), Fuel: fuel * 1_000_000, Deadline: deadline},
		Grant:  c.Bool("grant"), Nodes: c.Int("nodes"), Jobs: c.Int("jobs"),
	}
	if name := c.String("config"); name != "" {
		if setup.Config, err = inputfile.ReadJSON(name); err != nil {
			return nil, setup, core.Errorf(core.Invalid, "read the configuration: %w", err)
		}
	}
	withFiles, err := addFiles(c, string(setup.Config))
	if err != nil {
		return nil, setup, err
	}
	setup.Config = []byte(withFiles)
	if setup.Feeds, err = ReadFeedFlag(c); err != nil {
		return nil, setup, err
	}
	if module, err = FindModule(c, c.Args().First()); err != nil {
		return nil, setup, err
	}
	setup.Host, err = OpenHost(c.Context, "", authorLog(c.App.ErrWriter))
	return module, setup, err
}

func pluginCheck(c *cli.Context) error {
	module, setup, err := openTrial(c)
	if err != nil {
		return err
	}
	if err := readOwnInput(c, &setup); err != nil {
		return err
	}
	setup.ExtraGrants = c.StringSlice("extra-grant")
	report, err := trial.Check(c.Context, c.Args().First(), module, setup)
	if err != nil {
		return err
	}
	err = command.Printf(c, toPluginCheckOutput(report), "%s", trialText(report))
	for _, w := range report.Warnings {
		command.WarnAll(c.App.ErrWriter, []string{w.Question + ": " + w.Text})
	}
	if err == nil && len(report.Problems) > 0 {
		err = violationsError(report)
	}
	return err
}

// violationsError lists the plugin's rule violations, one per line.
func violationsError(r *trial.Report) error {
	lines := view.List(r.Problems, func(p trial.Problem) string { return p.Question + ": " + p.Text })
	return core.Errorf(core.Invalid, "%s@%s failed the check:\n%s", r.Manifest.Name, r.Manifest.Version, strings.Join(lines, "\n"))
}

func trialText(r *trial.Report) string {
	var b strings.Builder
	m := r.Manifest
	takes := "none"
	if m.ConfigSchema != "" {
		takes = "defined by its schema"
	}
	lines := [][2]string{
		{"plugin", m.Name + "@" + m.Version + ", " + m.Kind},
		{"description", m.Description},
		{"on failure", m.OnFailure},
		{"configuration", takes},
		{"grants", cmp.Or(strings.Join(m.Grants, " "), "none")},
		{"inputs", strings.Join(m.Inputs, " ")},
		{"file", fmt.Sprintf("%s, sha256 %s", fileSize(int64(r.Bytes)), r.SHA256)},
		{"load", fmt.Sprintf("%v including compilation", RoundTime(r.Load))},
		{"start", fmt.Sprint(RoundTime(r.Start))},
		{"memory", fmt.Sprintf("%.1f MiB", float64(r.MemoryBytes)/(1<<20))},
	}
	for _, line := range lines {
		if line[1] == "" {
			continue
		}
		fmt.Fprintf(&b, "%-14s %s\n", line[0], view.Printable(line[1]))
	}
	fmt.Fprintln(&b)
	calls := view.NewTable(
		view.Left("INPUT"), view.Right("MEDIAN"), view.Right("SLOWEST"), view.Right("MFUEL"), view.Left("ANSWER"),
	)
	for _, call := range r.Calls {
		calls.Add(call.Question, fmt.Sprint(RoundTime(call.Median)), fmt.Sprint(RoundTime(call.Slowest)),
			megafuel(call.Fuel), call.Answer)
	}
	b.WriteString(calls.Text(true))
	b.WriteString(actionsText(r.Actions))
	shown := map[string]bool{}
	for _, p := range r.Problems {
		if p.Trace == "" || shown[p.Text] {
			continue
		}
		shown[p.Text] = true
		fmt.Fprintf(&b, "\nStack trace for %s:\n%s\n", p.Question, p.Trace)
	}
	return b.String()
}

// fileSize formats a size in KiB or MiB.
func fileSize(bytes int64) string {
	if bytes < 1<<20 {
		return fmt.Sprintf("%.1f KiB", float64(bytes)/(1<<10))
	}
	return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
}

func megafuel(units int64) string { return fmt.Sprintf("%.2f", float64(units)/1e6) }

// RoundTime rounds to three significant digits.
func RoundTime(d time.Duration) time.Duration {
	unit := time.Duration(1)
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit)
}

func toPluginCheckOutput(r *trial.Report) pluginCheckOutput {
	m := r.Manifest
	problem := func(p trial.Problem) pluginProblemOutput { return pluginProblemOutput(p) }
	out := pluginCheckOutput{
		Name: m.Name, Version: m.Version, Kind: m.Kind, Description: m.Description,
		ConfigSchema: view.OrNull(m.ConfigSchema), Grants: append([]string{}, m.Grants...), OnFailure: view.OrNull(m.OnFailure),
		SHA256: r.SHA256, Bytes: r.Bytes, LoadSeconds: r.Load.Seconds(), StartSeconds: r.Start.Seconds(),
		MemoryBytes: r.MemoryBytes, Inputs: append([]string{}, m.Inputs...),
		Calls: []pluginCallOutput{}, Problems: view.List(r.Problems, problem), Warnings: view.List(r.Warnings, problem),
		Actions: view.List(r.Actions, toActionOutput),
	}
	for _, call := range r.Calls {
		out.Calls = append(out.Calls, pluginCallOutput{
			call.Question, call.Rounds, call.Median.Seconds(), call.Slowest.Seconds(), call.Fuel, call.Answer,
		})
	}
	return out
}
