package slurmimport

import (
	"encoding/json"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/rowelhq/rowel/core"
)

// The versions of the shipped automations that an imported specification can name.
const (
	budgetVersion = "0.2.0"
	exportVersion = "0.1.1"
	powerVersion  = "0.2.0"
)

// command is a command block.
type command struct {
	name, user string
	argv       []string
	timeout    time.Duration
}

func (b body) command(c command) {
	block, argv := b.block("command", c.name), make([]cty.Value, len(c.argv))
	for i, arg := range c.argv {
		argv[i] = cty.StringVal(arg)
	}
	block.SetAttributeValue("argv", cty.TupleVal(argv))
	block.text("user", c.user)
	block.duration("timeout", c.timeout)
}

func (im *importer) convertAutomations() {
	im.convertCloudNodes()
	im.convertPower()
	im.convertBudgets()
	im.convertJobCompletion()
}

// useIfSmall is use for a configuration that grows with the site. It returns false if that is too large.
func (im *importer) useIfSmall(plugin core.PluginUse, config any) bool {
	if text, _ := json.Marshal(config); len(text) > core.MaxPluginConfigBytes {
		return false
	}
	im.use(plugin, config)
	return true
}

// addCommand gives the controllers a program that slurmctld runs as SlurmUser, and without a time limit.
func (im *importer) addCommand(name string, s *setting, atLeast time.Duration, argv ...string) {
	d := &im.daemons
	if d.user == "" {
		d.user = "root"
		if user := im.take(im.global, "slurmuser"); user != nil {
			d.user = user.Value
		}
	}
	c := command{name: name, user: d.user, argv: argv, timeout: max(atLeast, defaultHookTimeout)}
	d.commands = append(d.commands, c)
	im.note(Changed, s, "the command %q runs as %s, for up to %v and with a minimal environment: run the controllers as that "+
		"user or as root, or remove the command's user", name, c.user, core.Duration(c.timeout))
}

// jobcompAdapter runs the script $1 with the variables of jobcomp/script, taken from the JSON that "export" provides.
// Slurm ignores the script's exit status, and "export" would repeat a failure for ever.
const jobcompAdapter = `vars=$(jq -r '["JOBID=\(.id)", "ARRAYJOBID=\(.array_id // 0)", ` +
	`"ARRAYTASKID=\(if .array_id then .array_index // 0 else 4294967294 end)", "JOBNAME=\(.name)", "JOBSTATE=\(.state)", ` +
	`"EXITCODE=\(.exit_code):\(.signal // 0)", "UID=\(.uid)", "USERNAME=\(.user)", "ACCOUNT=\(.account // "")", ` +
	`"QOS=\(.qos // "")", "PARTITION=\(.partition)", "WORK_DIR=\(.work_dir // "")", "PROCS=\(.cpus)", ` +
	`"NODES=\(.nodes // [] | join(","))", "NODECNT=\(.nodes | length)", "SUBMIT=\(.submitted / 1000 | floor)", ` +
	`"START=\((.start // .end) / 1000 | floor)", "END=\(.end / 1000 | floor)"] | @sh') || exit; ` +
	`eval "env $vars CLUSTER=\"\$2\" \"\$1\""; exit 0`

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
		im.addCommand("export", script, 0, "/bin/sh", "-c", jobcompAdapter, "jobcomp", script.Value, im.spec.Slurm.Name())
		im.note(Changed, kind, "the automation export runs the script at least once for each job, and requires jq on the controllers. "+
			"It lacks GID, GROUPNAME, LIMIT, BATCH, DERIVED_EC, CONSTRAINTS, DEPENDENCY, RESERVATION, STATEREASONPREV, DB_FLAGS, "+
			"STDIN, STDOUT and STDERR")
	case "jobcomp/filetxt":
		im.take(im.global, "jobcomptype")
		im.note(Unsupported, kind, `Rowel does not write this format. For a file of JSON lines, give the controllers command "export" `+
			`{ argv = ["/bin/sh", "-c", "cat >> FILE"] }, and run "rowel plugin activate export --grant command:export"`)
	}
}
