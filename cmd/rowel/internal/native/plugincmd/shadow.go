package plugincmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginnames"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/shadow"
)

// pluginShadowOutput is the JSON output of plugin shadow report.
type pluginShadowOutput struct {
	Policy          *string          `json:"policy"`           // the shadow policy; null: none
	Since           *time.Time       `json:"since"`            // start of the comparison
	Cycles          uint64           `json:"cycles"`           // cycles compared
	Skipped         uint64           `json:"skipped"`          // cycles skipped while the shadow policy was busy
	Faults          uint64           `json:"faults"`           // failed calls of the shadow policy
	LastFault       *string          `json:"last_fault"`       // message of the last failure
	SameJobs        uint64           `json:"same_jobs"`        // cycles in which both policies start the same jobs
	SameNodes       uint64           `json:"same_nodes"`       // cycles in which they also choose the same nodes
	StartedSame     uint64           `json:"started_same"`     // started jobs that the shadow policy would have started in the same cycle
	StartedEarlier  uint64           `json:"started_earlier"`  // started jobs that it would have started earlier
	EarlierSeconds  float64          `json:"earlier_seconds"`  // total time gained by started_earlier
	StartedLater    uint64           `json:"started_later"`    // started jobs that it would have started later
	StartedUnjudged uint64           `json:"started_unjudged"` // jobs that started in skipped cycles
	Ahead           uint64           `json:"ahead"`            // pending jobs that it would have started
	Deciding        shadowSideOutput `json:"deciding"`         // means of the active policy
	Shadow          shadowSideOutput `json:"shadow"`           // means of the shadow policy

	Others []findingsOutput `json:"others"` // the shadow plugins of other kinds
}

type shadowSideOutput struct {
	Utilisation float64 `json:"utilisation"`    // mean fraction of CPUs allocated after a cycle
	Seconds     float64 `json:"seconds"`        // mean time of a cycle
	Fuel        int64   `json:"fuel"`           // mean fuel of a cycle
	Waited      float64 `json:"waited_seconds"` // mean wait of the started jobs; a lower bound for the shadow policy
}

func pluginShadowCommand() *cli.Command {
	return &cli.Command{
		Name:      "shadow",
		Usage:     "try a plugin on live input, without effect",
		ArgsUsage: "./DIR | FILE.lua | FILE.wasm | NAME@VERSION | report [KIND|NAME] | stop [KIND|NAME]",
		Description: command.Manual(`Calls a plugin of any kind with the live jobs and nodes, but never applies its answers.
Each kind has one shadow at a time, which continues across failovers until "stop". "report" compares a policy with the
active one, and lists what the other kinds would have done, since shadowing began or the leader changed.
For a health check, the command waits up to 20 s for its first result on each node, and prints those.
A source or a shipped plugin is built and installed first, as by "activate". @VERSION can be omitted if only one is installed.`,
			`rowel plugin shadow mypolicy@2.0.0 --config mypolicy.json
			rowel plugin shadow disk --interval 30s
			rowel plugin shadow report
			rowel plugin shadow stop check
			rowel plugin shadow stop`,
			command.ExitDone, command.ExitRefused, command.ExitUsage,
			"65 the configuration file is missing, or the plugin rejects it", command.ExitUnavailable),
		Flags: remote.Flags(append(settingFlags(),
			&cli.StringFlag{Name: "partition", Usage: "`NAME` comma-separated partitions of a health check (default: all)"},
			command.JSONFlag(),
		)...),
		Before: command.Args(1, 2),
		Action: pluginShadow,
	}
}

func pluginShadow(c *cli.Context) error {
	switch c.Args().First() {
	case "report":
		return remote.Action(shadowReport)(c)
	case "stop":
		return remote.Action(shadowStop)(c)
	}
	if err := command.WantArgs(c, 1, 1); err != nil {
		return err
	}
	cmd, err := readSettings(c)
	if err != nil {
		return err
	}
	cmd.Partition, cmd.Routine.Partitions = core.ShadowSlot, c.String("partition")
	return remote.Do(c, func(client *api.Client) error {
		at, unchanged, err := activate(c, client, cmd)
		if err != nil {
			return err
		}
		list, err := client.Plugin(c.Context, at.Name, at.Version)
		if err != nil {
			return err
		}
		subject := "Shadowing"
		if list.Plugins[0].Kind == core.PluginPolicy {
			subject += " the active policy"
		}
		if list.Plugins[0].Kind == core.PluginCheck {
			pluginnames.PrintShadowResults(c, client)
		}
		return command.Printf(c, pluginActivateOutput{Activation: toActivationOutput(at), Unchanged: unchanged},
			"%s with %s: see rowel plugin shadow report\n", subject, at.PluginRef)
	})
}

// selects reports whether the argument of report or stop, if there is one, names a shadow plugin or its kind.
func selects(c *cli.Context, kind core.PluginKind, plugin core.PluginRef) bool {
	return slices.Contains([]string{"", string(kind), plugin.Name, plugin.String()}, c.Args().Get(1))
}

// shadowStop deactivates one shadow plugin.
func shadowStop(c *cli.Context, client *api.Client) error {
	list, err := client.Plugins(c.Context)
	if err != nil {
		return err
	}
	var names []string
	var ref core.PluginRef
	for _, slot := range list.Slots {
		if slot.Name == core.ShadowSlot && slot.Active != nil && selects(c, slot.Kind, slot.Active.PluginRef) {
			ref, names = slot.Active.PluginRef, append(names, slot.Active.Name)
		}
	}
	if len(names) == 0 {
		return noShadow(c)
	}
	if len(names) > 1 {
		return command.UsageErrorf("%s: several plugins run in shadow mode: name one of %s", command.Name(c), strings.Join(names, ", "))
	}
	if err := client.DeactivatePlugin(c.Context, ref.Name, core.ShadowSlot); err != nil {
		return err
	}
	return command.Printf(c, pluginResetOutput{Name: ref.Name}, "Stopped shadowing with %s\n", ref)
}

func noShadow(c *cli.Context) error {
	return core.Errorf(core.NotFound, "no shadow %.80s: start one with rowel plugin shadow NAME@VERSION",
		cmp.Or(c.Args().Get(1), "policy or other shadow plugin"))
}

func shadowReport(c *cli.Context, client *api.Client) error {
	r, err := client.ShadowReport(c.Context)
	if err != nil {
		return err
	}
	if !selects(c, core.PluginPolicy, r.Policy) {
		r = shadow.Report{}
	}
	findings, err := client.ShadowFindings(c.Context)
	if err != nil {
		return err
	}
	findings = slices.DeleteFunc(findings, func(f core.ShadowFindings) bool { return !selects(c, f.Kind, f.Plugin) })
	if c.Bool("json") {
		output := toPluginShadowOutput(r)
		output.Others = view.List(findings, toFindingsOutput)
		return view.WriteJSON(c.App.Writer, output)
	}
	if r.Policy.Name == "" && len(findings) == 0 {
		return noShadow(c)
	}
	var sections []string
	if r.Policy.Name != "" {
		sections = append(sections, shadowText(r))
	}
	sections = append(sections, view.List(findings, findingsText)...)
	_, err = io.WriteString(c.App.Writer, strings.Join(sections, "\n"))
	return err
}

func shadowText(r shadow.Report) string {
	share := func(part, of uint64) string {
		if of == 0 {
			return "none yet"
		}
		return fmt.Sprintf("%d of %d, %.1f%%", part, of, 100*float64(part)/float64(of))
	}
	earlier := fmt.Sprint(r.Earlier)
	if r.Earlier > 0 {
		earlier += fmt.Sprintf(", by %v on average", RoundTime(r.EarlierBy/time.Duration(r.Earlier)))
	}
	wait := "none started yet"
	if r.Same+r.Earlier+r.Later > 0 {
		wait = fmt.Sprintf("%v on average; with the shadow policy %v", RoundTime(r.Deciding.Waited), RoundTime(r.Shadow.Waited))
		if r.Later > 0 {
			wait += " or more"
		}
	}
	lines := [][2]string{
		{"policy", fmt.Sprintf("%s since %s", r.Policy, notation.Time(r.Since))},
		{"cycles", fmt.Sprintf("%d compared, %d skipped, %d failed", r.Cycles, r.Skipped, r.Faults)},
		{"last fault", r.LastFault},
		{"same jobs started", share(r.SameJobs, r.Cycles)},
		{"on the same nodes", share(r.SameNodes, r.Cycles)},
		{"", ""},
		{"started jobs that the shadow policy would have started", ""},
		{"  in the same cycle", fmt.Sprint(r.Same)},
		{"  earlier", earlier},
		{"  later", fmt.Sprintf("%d, by an unknown time", r.Later)},
		{"  unknown", fmt.Sprintf("%d, in skipped cycles", r.Unjudged)},
		{"pending jobs that it would have started", fmt.Sprint(r.Ahead)},
		{"wait of started jobs", wait},
		{"", ""},
		{"after a cycle", "active | " + r.Policy.Name},
		{"  CPUs in use", fmt.Sprintf("%.1f%% | %.1f%%", 100*r.Deciding.Busy, 100*r.Shadow.Busy)},
		{"  time", fmt.Sprintf("%v | %v", RoundTime(r.Deciding.Took), RoundTime(r.Shadow.Took))},
		{"  fuel, millions", megafuel(r.Deciding.Fuel) + " | " + megafuel(r.Shadow.Fuel)},
	}
	var text strings.Builder
	for _, line := range lines {
		if line[1] != "" {
			fmt.Fprintf(&text, "%-22s %s\n", line[0], view.Printable(line[1]))
		} else if line[0] != "last fault" {
			fmt.Fprintln(&text, line[0])
		}
	}
	return text.String()
}

func toPluginShadowOutput(r shadow.Report) pluginShadowOutput {
	side := func(s shadow.Side) shadowSideOutput {
		return shadowSideOutput{s.Busy, s.Took.Seconds(), s.Fuel, s.Waited.Seconds()}
	}
	out := pluginShadowOutput{
		Since: view.TimeOrNull(r.Since), Cycles: r.Cycles, Skipped: r.Skipped, Faults: r.Faults,
		LastFault: view.OrNull(r.LastFault),
		SameJobs:  r.SameJobs, SameNodes: r.SameNodes, StartedSame: r.Same, StartedEarlier: r.Earlier,
		EarlierSeconds: r.EarlierBy.Seconds(),
		StartedLater:   r.Later, StartedUnjudged: r.Unjudged, Ahead: r.Ahead, Deciding: side(r.Deciding), Shadow: side(r.Shadow),
	}
	if r.Policy.Name != "" {
		out.Policy = new(r.Policy.String())
	}
	return out
}
