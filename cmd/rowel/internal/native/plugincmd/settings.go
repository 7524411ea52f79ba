package plugincmd

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// clearable lists the values of --clear.
var clearable = []string{"config", "files", "grants", "routine", "on-failure", "all"}

// settingFlags returns the flags that plugin activate and plugin shadow share.
func settingFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "config", Usage: "`FILE` JSON configuration of the plugin (default: unchanged, or {})"},
		fileFlag(),
		&cli.StringSliceFlag{
			Name: "grant",
			Usage: "`GRANT` permission, such as read:PATH or command:NAME for a health check, and action:KIND, command:NAME or " +
				"node-command:NAME for an automation; repeat it for all of them (default: unchanged, or none)",
		},
		&cli.StringFlag{
			Name: "on-failure",
			Usage: "`MODE` effect of a failed call: fallback or wait for a policy, allow or deny for a scheduling or admission rule, " +
				"keep or drain for a health check (default: unchanged, or as the plugin declares)",
		},
		&cli.StringSliceFlag{
			Name:  "clear",
			Usage: "`SETTING` reset it instead of keeping it: " + strings.Join(clearable, ", ") + "; repeatable (default: none)",
		},
		&cli.StringSliceFlag{
			Name:  "label",
			Usage: "`KEY=VALUE` limit a health check to nodes with this label or feature; repeatable (default: all nodes)",
		},
		&cli.DurationFlag{
			Name:  "interval",
			Usage: "`DURATION` time between runs of a health check (default: 1m, or 24h with --when idle)",
		},
		&cli.UintFlag{
			Name:  "fail-after",
			Usage: "`N` consecutive unhealthy results that take a node out of service (default: 3)",
		},
		&cli.UintFlag{
			Name:  "recover-after",
			Usage: "`N` consecutive healthy results that return a node to service (default: 3)",
		},
		&cli.StringFlag{
			Name: "severity",
			Usage: "`KIND` what a failed health check means: broken, so that heal evicts jobs and may reboot, or closed to new " +
				"jobs (default: unchanged, or as the check says)",
		},
		&cli.StringFlag{
			Name:  "on",
			Usage: "`leader` run the health check on the leader, with agents' measurements (default: on each node)",
		},
	}
}

func cleared(c *cli.Context) []string {
	return strings.FieldsFunc(strings.Join(c.StringSlice("clear"), ","), func(r rune) bool { return r == ',' })
}

// readSettings returns the plugin and the settings that the command line gives.
func readSettings(c *cli.Context) (cmd core.ActivatePlugin, err error) {
	if cmd.Plugin, err = refOrName(c); err != nil {
		return cmd, err
	}
	for _, setting := range cleared(c) {
		if !slices.Contains(clearable, setting) {
			return cmd, command.UsageErrorf("%s: invalid --clear %.40q: use %s", command.Name(c), setting, strings.Join(clearable, ", "))
		}
	}
	cmd.Grants, cmd.OnFailure = c.StringSlice("grant"), c.String("on-failure")
	cmd.Routine = core.Routine{
		Interval: core.Duration(c.Duration("interval")), FailAfter: uint32(c.Uint("fail-after")),
		RecoverAfter: uint32(c.Uint("recover-after")),
		When:         c.String("when"), On: c.String("on"), MaxUnavailable: uint32(c.Uint("max-unavailable")),
		Severity: c.String("severity"),
	}
	for _, label := range c.StringSlice("label") {
		cmd.Routine.Select = core.JoinConstraints(cmd.Routine.Select, label)
	}
	given := cmd.Routine
	if !c.IsSet("when") {
		given.MaxUnavailable = 0 // it may suit a --when that is kept
	}
	if err := given.Validate(); err != nil {
		return cmd, command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	if path := c.String("config"); path != "" {
		if cmd.Config, err = ReadPluginConfig(path); err != nil {
			return cmd, err
		}
	}
	cmd.Config, err = addFiles(c, cmd.Config)
	return cmd, err
}

// predecessor returns the activation of the same plugin that a command replaces, or nil.
func predecessor(list *api.PluginList, cmd *core.ActivatePlugin) *core.Activation {
	for _, slot := range list.Slots {
		if slot.Active == nil || slot.Active.Name != cmd.Plugin.Name {
			continue
		}
		if _, name := cmd.Slot(&core.Plugin{Name: cmd.Plugin.Name, Kind: slot.Kind}); name == slot.Name {
			return slot.Active
		}
	}
	return nil
}

// keepSettings gives a command the settings of its predecessor that no flag replaces or clears, and names them.
func keepSettings(c *cli.Context, list *api.PluginList, cmd *core.ActivatePlugin) (kept []string, err error) {
	old := predecessor(list, cmd)
	// The settings of a standard check were not the site's, and belong to its grants.
	replacesStandard := old != nil && old.Routine.Probation && c.IsSet("grant")
	if old == nil || replacesStandard || slices.Contains(cleared(c), "all") {
		return nil, nil
	}
	keeps := func(setting string, applies bool) bool {
		if applies = applies && !slices.Contains(cleared(c), setting); applies {
			kept = append(kept, setting)
		}
		return applies
	}
	config, files := splitFiles(cmd.Config)
	oldConfig, oldFiles := splitFiles(old.Config)
	keepsConfig := keeps("config", oldConfig != "" && !c.IsSet("config"))
	keepsFiles := keeps("files", oldFiles != nil && files == nil)
	switch {
	case keepsConfig && keepsFiles:
		cmd.Config = old.Config
	case keepsConfig:
		cmd.Config = joinFiles(oldConfig, files)
	case keepsFiles:
		cmd.Config = joinFiles(config, oldFiles)
	}
	if keeps("on-failure", old.OnFailure != "" && !c.IsSet("on-failure")) {
		cmd.OnFailure = old.OnFailure
	}
	if routine := keptRoutine(c, cmd.Routine, old.Routine); keeps("routine", routine != cmd.Routine) {
		cmd.Routine = routine
	}
	if keeps("grants", len(old.Grants) > 0 && !c.IsSet("grant")) {
		cmd.Grants = old.Grants
		err = checkKeptGrants(list, cmd)
	}
	return kept, err
}

// keptRoutine returns the given schedule with the old value of each field whose flag is absent.
func keptRoutine(c *cli.Context, r, old core.Routine) core.Routine {
	for flag, keep := range map[string]func(){
		"interval":      func() { r.Interval = old.Interval },
		"fail-after":    func() { r.FailAfter = old.FailAfter },
		"recover-after": func() { r.RecoverAfter = old.RecoverAfter },
		"severity":      func() { r.Severity = old.Severity },
		"when":          func() { r.When = old.When },
		"on":            func() { r.On = old.On },
		"partition":     func() { r.Partitions = old.Partitions },
		"label":         func() { r.Select = old.Select },
	} {
		if !c.IsSet(flag) {
			keep()
		}
	}
	if r.When != "" && !c.IsSet("max-unavailable") {
		r.MaxUnavailable = old.MaxUnavailable
	}
	return r
}

// checkKeptGrants refuses a version that requests more than is kept. The remedy repeats the kept grants, because --grant
// replaces them.
func checkKeptGrants(list *api.PluginList, cmd *core.ActivatePlugin) error {
	at := slices.IndexFunc(list.Plugins, func(p *core.Plugin) bool { return p.Ref() == cmd.Plugin })
	if at < 0 {
		return nil
	}
	return checkGrants(list.Plugins[at].Grants, cmd)
}

func checkGrants(requested []string, cmd *core.ActivatePlugin) error {
	missing := slices.DeleteFunc(slices.Clone(requested), func(g string) bool { return slices.Contains(cmd.Grants, g) })
	if len(missing) == 0 {
		return nil
	}
	return core.Errorf(core.Invalid, "missing grants for plugin %s: it also requests %s; activate it with --grant %s",
		cmd.Plugin, strings.Join(missing, ", "), strings.Join(slices.Concat(cmd.Grants, missing), " --grant "))
}

// splitFiles separates what --file has added to a configuration. rest is empty if there is nothing else.
func splitFiles(config string) (rest string, files json.RawMessage) {
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(config), &members) != nil || json.Unmarshal(members["files"], new(map[string]string)) != nil {
		return config, nil
	}
	files = members["files"]
	if delete(members, "files"); len(members) == 0 {
		return "", files
	}
	text, _ := json.Marshal(members) // they were just decoded
	return string(text), files
}

// joinFiles undoes splitFiles. A configuration that is no object stays as it is, for the plugin to refuse.
func joinFiles(config string, files json.RawMessage) string {
	var members map[string]json.RawMessage
	if files == nil || json.Unmarshal([]byte(cmp.Or(config, "{}")), &members) != nil || members == nil {
		return config
	}
	members["files"] = files
	text, _ := json.Marshal(members) // they were just decoded
	return string(text)
}
