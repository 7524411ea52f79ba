package plugincmd

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	api "github.com/rowelhq/rowel/core/api/client"
)

// pluginListOutput is the JSON output of plugin list and plugin show.
type pluginListOutput struct {
	Plugins   []pluginOutput       `json:"plugins"`   // installed plugin versions
	Slots     []pluginSlotOutput   `json:"slots"`     // slots, each with at most one active plugin: policies, then admission rules and checks
	Standings []pluginStatusOutput `json:"standings"` // runtime status on the leader, including policies outside the replicated state
}

// pluginOutput is one installed plugin.
type pluginOutput struct {
	Name         string          `json:"name"`          // plugin name
	Version      string          `json:"version"`       // plugin version
	Kind         core.PluginKind `json:"kind"`          // policy, admission or check
	Description  string          `json:"description"`   // from the manifest
	ConfigSchema *string         `json:"config_schema"` // JSON Schema of the configuration; null: it takes none
	Grants       []string        `json:"grants"`        // requested grants
	OnFailure    *string         `json:"on_failure"`    // effect of a failed call; null for a policy
	SHA256       string          `json:"sha256"`        // checksum of the module
	Size         uint64          `json:"size"`          // size of the module in bytes
	Signed       bool            `json:"signed"`        // the module has a signature
	InstalledBy  string          `json:"installed_by"`  // user who installed it
	InstalledAt  *time.Time      `json:"installed_at"`  // time of installation
}

// pluginSlotOutput is a slot, which holds at most one active plugin.
type pluginSlotOutput struct {
	Kind     core.PluginKind    `json:"kind"`     // policy, admission or check
	Name     string             `json:"name"`     // a policy's partition, empty for the cluster's policy; otherwise the plugin name
	Position uint32             `json:"position"` // order of an active admission rule or check, from 1
	Active   *activationOutput  `json:"active"`   // current activation; null: none
	Before   []activationOutput `json:"before"`   // rollback targets, newest first
}

// activationOutput is an activated plugin version with its settings.
type activationOutput struct {
	Name    string        `json:"name"`    // plugin name
	Version string        `json:"version"` // plugin version
	SHA256  string        `json:"sha256"`  // checksum of the module
	Config  *string       `json:"config"`  // configuration as compact JSON text; null: none
	Grants  []string      `json:"grants"`  // grants given
	Routine *core.Routine `json:"routine"` // schedule of a health check, without default values; null: all defaults
	By      string        `json:"by"`      // user who activated it
	At      *time.Time    `json:"at"`      // time of the activation
	Index   uint64        `json:"index"`   // log index of the activation, which identifies it

	OnFailure *string `json:"on_failure"` // the site's choice for a failed call; null: as the plugin declares
}

// pluginStatusOutput is the runtime status of a plugin on the leader.
type pluginStatusOutput struct {
	Name            string                   `json:"name"`              // plugin name
	Version         string                   `json:"version"`           // plugin version
	Kind            core.PluginKind          `json:"kind"`              // policy, admission or check
	Slot            string                   `json:"slot"`              // slot name
	Index           uint64                   `json:"index"`             // log index of the activation; 0: not in the replicated state
	SHA256          string                   `json:"sha256"`            // checksum of the module
	State           activation.StandingState `json:"state"`             // active, open (circuit breaker tripped), starting, failed or standby
	Calls           uint64                   `json:"calls"`             // number of calls
	Strikes         uint64                   `json:"strikes"`           // failure count
	LastFault       *string                  `json:"last_fault"`        // message of the last failure
	LastFaultAt     *time.Time               `json:"last_fault_at"`     // time of the last failure
	LastCallSeconds float64                  `json:"last_call_seconds"` // duration of the last call
	LastFuel        int64                    `json:"last_fuel"`         // fuel of the last call
}

func toPluginStatusOutput(s activation.Standing) pluginStatusOutput {
	return pluginStatusOutput{
		Name: s.Name, Version: s.Version, Kind: s.Kind, Slot: s.Slot, Index: s.Index, SHA256: s.SHA256, State: s.State,
		Calls: s.Calls, Strikes: s.Strikes, LastFault: view.OrNull(s.Fault), LastFaultAt: view.TimeOrNull(s.FaultAt),
		LastCallSeconds: s.Last.Seconds(), LastFuel: s.Fuel,
	}
}

func toPluginListOutput(list *api.PluginList) pluginListOutput {
	out := pluginListOutput{
		Plugins: view.List(list.Plugins, toPluginOutput), Slots: []pluginSlotOutput{},
		Standings: view.List(list.Standings, toPluginStatusOutput),
	}
	for _, s := range list.Slots {
		slot := pluginSlotOutput{Kind: s.Kind, Name: s.Name, Position: s.Position, Before: []activationOutput{}}
		if s.Active != nil {
			active := toActivationOutput(s.Active)
			slot.Active = &active
		}
		for i := range s.Before {
			slot.Before = append(slot.Before, toActivationOutput(&s.Before[i]))
		}
		out.Slots = append(out.Slots, slot)
	}
	return out
}

func toPluginOutput(p *core.Plugin) pluginOutput {
	return pluginOutput{
		Name: p.Name, Version: p.Version, Kind: p.Kind, Description: p.Description, ConfigSchema: view.OrNull(p.ConfigSchema),
		Grants: append([]string{}, p.Grants...), OnFailure: view.OrNull(p.OnFailure), SHA256: p.SHA256, Size: p.Size,
		Signed:      p.Signature != "",
		InstalledBy: p.InstalledBy, InstalledAt: view.TimeOrNull(p.InstalledAt),
	}
}

func toActivationOutput(a *core.Activation) activationOutput {
	return activationOutput{
		Name: a.Name, Version: a.Version, SHA256: a.SHA256, Config: view.OrNull(a.Config),
		Grants:  append([]string{}, a.Grants...),
		Routine: view.OrNull(a.Routine), By: a.By, At: view.TimeOrNull(a.At), Index: a.Index,
		OnFailure: view.OrNull(a.OnFailure),
	}
}

func pluginListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list installed plugins and their status",
		Description: command.Manual(`Lists every installed plugin version, where it is active, and its status: active;
starting; open (its circuit breaker has tripped); failed (it cannot start, so its predecessor continues, or it is a
health check that is not running on some nodes); standby (another plugin is in use).`,
			`rowel plugin list
			rowel plugin list --json`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.NoHeaderFlag(), command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			list, err := client.Plugins(c.Context)
			if err != nil {
				return err
			}
			return writePlugins(c, list)
		}),
	}
}

func writePlugins(c *cli.Context, list *api.PluginList) error {
	t := view.NewTable(
		view.Left("PLUGIN"), view.Left("KIND"), view.Right("SIZE"), view.Left("SHA256"), view.Left("INSTALLED"),
		view.Left("BY"), view.Left("STATE"), view.Left("ACTIVE AS"),
	)
	for _, p := range list.Plugins {
		t.Add(p.Ref().String(), p.Kind.Title(), sizeText(p.Size), fmt.Sprintf("%.12s", p.SHA256), notation.Time(p.InstalledAt),
			p.InstalledBy, stateOf(p.Ref(), list.Standings),
			strings.Join(activeSlots(p.Ref(), list.Slots), ", "))
	}
	return command.PrintTable(c, toPluginListOutput(list), t)
}

// activeSlots names the slots in which a plugin version is active.
func activeSlots(ref core.PluginRef, slots []*core.PluginSlot) []string {
	var places []string
	for _, s := range slots {
		if s.Active == nil || s.Active.PluginRef != ref {
			continue
		}
		place := slotTitle(s)
		if s.Kind != core.PluginPolicy && s.Name != core.ShadowSlot {
			place = fmt.Sprintf("%s %d", s.Kind.Title(), s.Position)
		}
		if sum := scriptSum(ref, s.Active.Config); sum != "" {
			place += " (script " + sum + " since " + notation.Time(s.Active.At) + ")"
		}
		places = append(places, place)
	}
	return places
}

// slotTitle is a slot's Title with the manual's name for its kind.
func slotTitle(s *core.PluginSlot) string {
	return strings.Replace(s.Title(), string(s.Kind), s.Kind.Title(), 1)
}

// stateOf returns a plugin version's state in each slot where it is active.
func stateOf(ref core.PluginRef, standings []activation.Standing) string {
	var states []string
	for _, s := range standings {
		if s.Index != 0 && s.PluginRef == ref {
			states = append(states, string(s.State))
		}
	}
	return strings.Join(states, ", ")
}

func sizeText(bytes uint64) string {
	if bytes < 1<<20 {
		return strconv.FormatUint((bytes+1<<10-1)>>10, 10) + "K"
	}
	return fmt.Sprintf("%.1fM", float64(bytes)/(1<<20))
}

func pluginShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "show the details of a plugin",
		ArgsUsage: "NAME[@VERSION]",
		Description: command.Manual(`Prints the manifest of each installed version, where it is active, and its
configuration.`,
			"rowel plugin show mypolicy", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error {
			name, version, _ := strings.Cut(c.Args().First(), "@")
			return remote.Do(c, func(client *api.Client) error {
				list, err := client.Plugin(c.Context, name, version)
				if err != nil {
					return err
				}
				if c.Bool("json") {
					return view.WriteJSON(c.App.Writer, toPluginListOutput(list))
				}
				for _, p := range list.Plugins {
					if err := writePlugin(c.App.Writer, p, list); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
}

// writePlugin prints a plugin in scontrol's format.
func writePlugin(w io.Writer, p *core.Plugin, list *api.PluginList) error {
	lines := view.Details{
		fmt.Sprintf("Plugin=%s Kind=%s", p.Ref(), p.Kind.Title()),
		"Description=" + p.Description,
		fmt.Sprintf("SHA256=%s Size=%d Signed=%t", p.SHA256, p.Size, p.Signature != ""),
		fmt.Sprintf("InstalledBy=%s InstalledAt=%s", p.InstalledBy, notation.Time(p.InstalledAt)),
	}
	lines.Optional("OnFailure", p.OnFailure)
	lines.Optional("AsksFor", strings.Join(p.Grants, ","))
	if p.ConfigSchema != "" {
		lines = append(lines, "ConfigSchema="+oneLine(p.ConfigSchema))
	}
	for _, s := range list.Slots {
		if a := s.Active; a != nil && a.PluginRef == p.Ref() {
			lines = append(lines, fmt.Sprintf("ActiveAs=%s By=%s At=%s", slotTitle(s), a.By, notation.Time(a.At)))
			lines.Optional("ActiveOnFailure", a.OnFailure)
			if a.Config != "" {
				lines = append(lines, "Config="+configLine(a.Config))
			}
			lines.Optional("Grants", strings.Join(a.Grants, ","))
			if s.Kind == core.PluginCheck {
				lines = append(lines, scheduleText(a.Routine))
			}
		}
	}
	for _, s := range list.Standings {
		if s.Index != 0 && s.PluginRef == p.Ref() {
			lines = append(lines,
				fmt.Sprintf("State=%s Calls=%d LastCall=%s LastFuel=%d Strikes=%d", s.State, s.Calls, view.Seconds(s.Last.Seconds()), s.Fuel, s.Strikes))
			if s.Fault != "" {
				lines = append(lines, fmt.Sprintf("LastFault=%s %s", notation.Time(s.FaultAt), oneLine(s.Fault)))
			}
		}
	}
	return lines.Write(w)
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// scheduleText formats a health check's schedule for rowel plugin show.
func scheduleText(r core.Routine) string {
	r = r.WithDefaults()
	text := fmt.Sprintf("Interval=%s FailAfter=%d RecoverAfter=%d On=%s", r.Interval, r.FailAfter, r.RecoverAfter,
		cmp.Or(r.On, "nodes"))
	if r.When != "" {
		text += fmt.Sprintf(" When=%s MaxUnavailable=%d", r.When, r.MaxUnavailable)
	}
	if r.Partitions != "" {
		text += " Partitions=" + r.Partitions
	}
	if r.Select != "" {
		text += " Select=" + r.Select
	}
	if r.Severity != "" {
		text += " Severity=" + r.Severity
	}
	if r.Probation {
		text += " Probation=yes"
	}
	return text
}
