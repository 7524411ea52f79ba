package slurmimport

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// healthCommand is the name of HealthCheckProgram in the agents' configuration.
const healthCommand = "health"

// nhcPath is an argument that NHC evaluates after it has reset PATH, so that it finds the agent's scontrol and sinfo.
const nhcPath = "PATH=$ROWEL_CHECK_DIR:$PATH"

// convertHealthCheck runs HealthCheckProgram through the check "command".
func (im *importer) convertHealthCheck() {
	program, interval := im.take(im.global, "healthcheckprogram"), im.take(im.global, "healthcheckinterval")
	every := min(im.seconds(interval), core.MaxCheckInterval)
	switch {
	case program == nil && every > 0:
		im.note(Unneeded, interval, "has no effect without HealthCheckProgram")
	case program != nil && every == 0:
		im.note(Unsupported, program, "Rowel runs checks periodically, and HealthCheckInterval is not set")
	case im.program(program) != "":
		config := map[string][]string{}
		if !im.healthProgram(program) {
			config["ignore_exit_code"] = []string{healthCommand}
		}
		routine := core.Routine{Interval: core.Duration(max(every, time.Second)), FailAfter: 1, RecoverAfter: 1}
		im.convertHealthCheckStates(&routine)
		im.use(core.PluginUse{
			Name: "command", Version: commandVersion, Grants: []string{"command:" + healthCommand}, Routine: routine,
		}, config)
		im.note(Changed, program, "a node resumes once the program stops draining it, and is drained if the program is missing or "+
			"runs for over a minute; see docs/plugins/checks.md")
	}
}

// convertHealthCheckStates keeps a program away from jobs if Slurm runs it only on idle nodes.
func (im *importer) convertHealthCheckStates(routine *core.Routine) {
	states := strings.Split(lower(im.global["healthchecknodestate"]), ",")
	states = slices.DeleteFunc(states, func(state string) bool { return state == "cycle" })
	other := func(state string) bool { return !inList("idle nondrained_idle", state) }
	if len(states) == 0 || slices.ContainsFunc(states, other) {
		return
	}
	routine.When, routine.MaxUnavailable = core.CheckIdle, uint32(max(len(im.nodes)/10, 1))
	im.note(Changed, im.take(im.global, "healthchecknodestate"), "the check has an idle node to itself, on at most a tenth of the "+
		"nodes at once; see routine.max_unavailable")
}

// healthProgram sets the agents' command, and reports whether its exit code says that the node is unhealthy.
func (im *importer) healthProgram(s *setting) (exitCodeCounts bool) {
	const detached = "Turn DETACHED_MODE off: the agent does not wait for background checks"
	name := path.Base(lower(s))
	switch im.daemons.health = []string{s.Value}; {
	case name == "nhc-wrapper": // its exit code is that of its mail
		im.daemons.health = append(im.daemons.health, "--", nhcPath)
		im.note(Changed, s, "NHC drains the node only if its HOSTNAME is the agent's name. %s", detached)
	case strings.Contains(name, "nhc"):
		if name == "nhc" {
			im.daemons.health = append(im.daemons.health, nhcPath)
		} else {
			im.note(Changed, s, "it must return NHC's exit code, or give nhc the argument '%s'", nhcPath)
		}
		im.note(Changed, s, "an exit code other than 0 drains the node, also with MARK_OFFLINE=0. %s", detached)
		return true
	default:
		im.note(Changed, s, "its exit code is ignored, as in Slurm, so it must find Rowel's scontrol. If it sets PATH, as NHC does, "+
			`or uses an absolute path, run "rowel slurm-links /usr/bin" on the nodes or remove ignore_exit_code from spec.hcl`)
	}
	return false
}
