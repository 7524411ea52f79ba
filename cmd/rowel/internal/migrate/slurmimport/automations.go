package slurmimport

import (
	"encoding/json"
	"time"

	"github.com/rowelhq/rowel/core"
)

// The versions of the shipped automations that an imported specification can name.
const (
	budgetVersion   = "0.3.2"
	epilogVersion   = "0.1.1"
	exportVersion   = "0.1.4"
	powerVersion    = "0.2.3"
	prologVersion   = "0.1.1"
	scrontabVersion = "0.2.1"
)

// command is a command block.
type command struct {
	name    string
	argv    []string
	timeout time.Duration
}

func (b body) command(c command) {
	block := b.block("command", c.name)
	block.list("argv", c.argv)
	block.duration("timeout", c.timeout)
}

func (im *importer) convertAutomations() {
	im.convertCloudNodes()
	im.declareStaticNodes()
	im.convertPower()
	im.convertBudgets()
	im.convertJobCompletion()
	im.convertControllerHooks()
	im.convertScrontab()
}

// useIfSmall is use for a configuration that grows with the site. It returns false if that is too large.
func (im *importer) useIfSmall(plugin core.PluginUse, config any) bool {
	if text, _ := json.Marshal(config); len(text) > core.MaxPluginConfigBytes {
		return false
	}
	im.use(plugin, config)
	return true
}

// addCommand gives the controllers a program that slurmctld runs as SlurmUser, and without a time limit. It names no user,
// because the packaged controller cannot change its own.
func (im *importer) addCommand(name string, s *setting, atLeast time.Duration, argv ...string) {
	im.addLimitedCommand(name, s, max(atLeast, defaultHookTimeout), argv)
}

func (im *importer) addLimitedCommand(name string, s *setting, timeout time.Duration, argv []string) {
	c := command{name: name, argv: argv, timeout: timeout}
	im.daemons.commands = append(im.daemons.commands, c)
	im.note(Changed, s, "the command %q runs as the controller's user instead of SlurmUser, for up to %v and with a minimal "+
		"environment; see docs/deployment.md#systemd-sandbox-and-commands", name, core.Duration(c.timeout))
}

// convertJobCompletion converts JobCompType.
func (im *importer) convertJobCompletion() {
	switch kind := im.global["jobcomptype"]; lower(kind) {
	case "jobcomp/script":
		im.take(im.global, "jobcomptype")
		script := im.take(im.global, "jobcomploc")
		if im.program(script) == "" {
			im.note(Unsupported, kind, "left out: JobCompLoc must be the absolute path of the script")
			return
		}
		im.use(core.PluginUse{Name: "export", Version: exportVersion, Grants: []string{"command:export"}},
			map[string]any{"attempts": true, "max_batch": 1})
		im.addCommand("export", script, 0, "/usr/bin/env", "rowel", "jobcomp", script.Value)
		im.note(Changed, kind, "the automation export runs the script at least once for each job")
	case "jobcomp/filetxt":
		im.take(im.global, "jobcomptype")
		im.note(Unsupported, kind, `Rowel does not write this format. For a file of JSON lines, give the controllers command "export" `+
			`{ argv = ["/bin/sh", "-c", "cat >> FILE"] }, and run "rowel plugin activate export --grant command:export"`)
	}
}
