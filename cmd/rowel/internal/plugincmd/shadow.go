package plugincmd

import (
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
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
		Usage:     "compare a policy with the active one on live input",
		ArgsUsage: "NAME@VERSION|report|stop",
		Description: command.Manual(`The leader also calls this policy with the live jobs and nodes, but never applies
its plans. The active policy does not wait for it: cycles are skipped while it is busy. Shadowing continues
across failovers until "stop". "report" compares the two policies since shadowing began or the leader changed.
A shipped plugin needs no @VERSION unless several are installed. If none is, it is installed first.`,
			`rowel plugin shadow strict@2.0.0 --config strict.json
			rowel plugin shadow report
			rowel plugin shadow stop`,
			command.ExitDone, command.ExitRefused, command.ExitUsage,
			"65 the configuration file is missing, or the policy rejects it", command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "config", Usage: "`FILE` JSON configuration of the policy (default: {})"},
			command.JSONFlag(),
		),
		Before: command.Args(1, 1),
		Action: pluginShadow,
	}
}

func pluginShadow(c *cli.Context) error {
	action := c.Args().First()
	cmd := core.ActivatePlugin{Partition: core.ShadowSlot}
	if action != "report" && action != "stop" {
		var err error
		if cmd.Plugin, err = refOrShipped(c); err != nil {
			return err
		}
		if path := c.String("config"); path != "" {
			if cmd.Config, err = readPluginConfig(path); err != nil {
				return err
			}
		}
	}
	return remote.Do(c, func(client *api.Client) error {
		switch action {
		case "report":
			return shadowReport(c, client)
		case "stop":
			return shadowStop(c, client)
		}
		if err := resolveRef(c, client, &cmd.Plugin); err != nil {
			return err
		}
		at, unchanged, err := client.ActivatePlugin(c.Context, cmd)
		if err != nil {
			return err
		}
		return command.Printf(c, pluginActivateOutput{Activation: toActivationOutput(at), Unchanged: unchanged},
			"Shadowing the active policy with %s: see rowel plugin shadow report\n", at.PluginRef)
	})
}

// shadowStop deactivates the shadow policy.
func shadowStop(c *cli.Context, client *api.Client) error {
	list, err := client.Plugins(c.Context)
	if err != nil {
		return err
	}
	for _, slot := range list.Slots {
		if slot.Name != core.ShadowSlot || slot.Active == nil {
			continue
		}
		if err := client.DeactivatePlugin(c.Context, slot.Active.Name, core.ShadowSlot); err != nil {
			return err
		}
		return command.Printf(c, pluginResetOutput{Name: slot.Active.Name}, "Stopped shadowing with %s\n", slot.Active.PluginRef)
	}
	return errNoShadow
}

var errNoShadow = core.Errorf(core.NotFound, "no shadow policy: start one with rowel plugin shadow NAME@VERSION")

func shadowReport(c *cli.Context, client *api.Client) error {
	r, err := client.ShadowReport(c.Context)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, toPluginShadowOutput(r))
	}
	if r.Policy.Name == "" {
		return errNoShadow
	}
	return writeShadow(c.App.Writer, r)
}

func writeShadow(w io.Writer, r shadow.Report) error {
	share := func(part, of uint64) string {
		if of == 0 {
			return "none yet"
		}
		return fmt.Sprintf("%d of %d, %.1f%%", part, of, 100*float64(part)/float64(of))
	}
	earlier := fmt.Sprint(r.Earlier)
	if r.Earlier > 0 {
		earlier += fmt.Sprintf(", by %v on average", roundTime(r.EarlierBy/time.Duration(r.Earlier)))
	}
	wait := "none started yet"
	if r.Same+r.Earlier+r.Later > 0 {
		wait = fmt.Sprintf("%v on average; with the shadow policy %v", roundTime(r.Deciding.Waited), roundTime(r.Shadow.Waited))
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
		{"  time", fmt.Sprintf("%v | %v", roundTime(r.Deciding.Took), roundTime(r.Shadow.Took))},
		{"  fuel, millions", megafuel(r.Deciding.Fuel) + " | " + megafuel(r.Shadow.Fuel)},
	}
	for _, line := range lines {
		var err error
		switch {
		case line[0] == "last fault" && line[1] == "":
		case line[1] == "":
			_, err = fmt.Fprintln(w, line[0])
		default:
			_, err = fmt.Fprintf(w, "%-22s %s\n", line[0], view.Printable(line[1]))
		}
		if err != nil {
			return err
		}
	}
	return nil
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
		policy := r.Policy.String()
		out.Policy = &policy
	}
	return out
}
