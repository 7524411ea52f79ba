// Package importcmd implements "rowel import", which converts the configuration of another batch system.
package importcmd

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
)

// Import returns the command "rowel import".
func Import() *cli.Command {
	return &cli.Command{
		Name:     "import",
		Category: command.CategoryCluster,
		Usage:    "convert the configuration of another batch system",
		Subcommands: []*cli.Command{{
			Name:      "slurm",
			Usage:     "convert a Slurm configuration, or import a running Slurm",
			ArgsUsage: "[SLURM.CONF | DIRECTORY]",
			Description: command.Manual(`Reads slurm.conf (default: $SLURM_CONF, or /etc/slurm/slurm.conf) with its
included files, and the gres.conf, cgroup.conf and topology files beside it. Writes spec.hcl, controller.hcl and one
agent-NODE.hcl for each group of equal nodes. Every setting that is not carried over unchanged is printed and saved in
report.txt, with its file, line and reason. A partition whose users cannot be determined is imported as inactive.
Without --live, no cluster is contacted. With --keep-source, "scontrol reconfigure" later applies the changes of
slurm.conf; see docs/reconfigure.md.

With --live, it reads the running Slurm through Slurm's own commands, writes the same files, and updates the Rowel
cluster in these parts: files (needs no Rowel cluster), config, usage, nodes, reservations, history, dependencies and,
with --queue, queue. It prints the changes and asks for confirmation; without a terminal it requires --yes or --dry-run. It can be
repeated, also after an interruption, and imports only what is new. Run it as root; see docs/migration.md.

With --verify, it changes nothing, and prints the differences between both systems in the parts config, usage, nodes,
reservations and queue.`,
				`rowel import slurm /etc/slurm/slurm.conf
				rowel import slurm /etc/slurm --accounts cluster.cfg --qos qos.txt --output imported --port 7817`,
				"0 imported, possibly with settings left out", "1 Rowel refused a change, jobs or nodes did not move, or --verify found differences", command.ExitUsage,
				"65 an input file is missing or invalid; each error is printed with its line",
				"69 a command of Slurm failed, or no controller is reachable or ready",
				"73 an output file exists, or cannot be written"),
			Flags: remote.Flags(
				&cli.StringFlag{Name: "accounts", Usage: "`FILE` accounts and users, from \"sacctmgr dump CLUSTER " +
					`file=FILE" (default: none)`},
				&cli.StringFlag{
					Name:  "qos",
					Usage: "`FILE` output of \"sacctmgr -P show qos\", if the dump has no QOS lines (default: none)",
				},
				&cli.StringFlag{Name: "gres", Usage: "`FILE` path of gres.conf (default: beside slurm.conf)"},
				&cli.StringFlag{Name: "topology", Usage: "`FILE` path of topology.yaml or topology.conf (default: beside slurm.conf)"},
				&cli.StringFlag{Name: "cgroup", Usage: "`FILE` path of cgroup.conf (default: beside slurm.conf)"},
				&cli.StringFlag{
					Name: "enroot", Usage: "`FILE` path of enroot.conf (default: beside slurm.conf, in ../enroot or in /etc/enroot)",
				},
				&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "rowel-import", Usage: "`DIR` output directory (default: rowel-import)"},
				&cli.IntFlag{
					Name: "port", Value: 6817,
					Usage: "`PORT` API port of the controllers (default: 6817, which slurmctld also uses)",
				},
				&cli.StringFlag{Name: "login-nodes", Usage: "`NODES` on which users submit jobs, such as login[1-2] (default: none)"},
				&cli.BoolFlag{Name: "keep-source", Usage: "name slurm.conf in controller.hcl, so that \"scontrol reconfigure\" applies it again"},
				&cli.BoolFlag{Name: "force", Usage: "replace existing output files"},
				&cli.BoolFlag{Name: "live", Usage: "read the running Slurm, and update the Rowel cluster"},
				&cli.BoolFlag{Name: "verify", Usage: "compare the running Slurm with the Rowel cluster, and print the differences"},
				&cli.StringFlag{Name: "slurm-bin", Usage: "`DIR` directory of Slurm's commands (default: the first in PATH that is not Rowel's)"},
				&cli.StringFlag{Name: "only", Usage: "`PARTS` only these, such as usage,nodes (default: all, but --live moves the queue only with --queue)"},
				&cli.StringFlag{Name: "except", Usage: "`PARTS` skip these, such as history (default: none)"},
				&cli.BoolFlag{Name: "queue", Usage: "also move the pending jobs from Slurm to Rowel"},
				&cli.StringFlag{
					Name: "queue-assume",
					Usage: "`LIST` also move jobs of which Slurm lacks a fact: login-env (run with the user's login environment), " +
						"split-args (split arguments at spaces), script-options (do without sbatch's command line) (default: none)",
				},
				&cli.BoolFlag{Name: "queue-back", Usage: "only return the moved jobs that have not started to Slurm"},
				&cli.BoolFlag{Name: "shared-nodes", Usage: "from now on, keep nodes drained in Rowel while Slurm can use them; implied by --cut-over and --back"},
				&cli.BoolFlag{Name: "cut-over", Usage: "as --queue --follow, and also move each node once it is empty, then close Slurm's partitions"},
				&cli.BoolFlag{Name: "back", Usage: "undo --cut-over: return jobs and nodes to Slurm, until Rowel's last job has ended"},
				&cli.StringFlag{Name: "history-since", Usage: "`TIME` skip jobs that ended earlier, such as 2025-01-01 (default: import all)"},
				&cli.BoolFlag{Name: "history-rescan", Usage: "compare all finished jobs with Slurm's again, not only the recent ones"},
				&cli.BoolFlag{Name: "follow", Usage: "repeat the import until Slurm's last running job has ended"},
				&cli.DurationFlag{Name: "interval", Value: 10 * time.Second, Usage: "`TIME` pause between the passes of --follow (default: 10s)"},
				&cli.DurationFlag{
					Name: "lease", Value: 15 * time.Minute,
					Usage: "`TIME` for which each system's jobs hold licenses and limits in the other after a pass; --follow adds --interval (default: 15m)",
				},
				&cli.BoolFlag{Name: "dry-run", Aliases: []string{"n"}, Usage: "print the changes of --live without making them"},
				&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "import without asking for confirmation"},
				command.JSONFlag(),
			),
			Before: command.Args(0, 1),
			Action: importSlurm,
		}},
	}
}

// importOutput is the JSON output of import slurm.
type importOutput struct {
	Files []fileOutput       `json:"files"` // written files
	Notes []slurmimport.Note `json:"notes"` // settings that were not carried over unchanged
}

type fileOutput struct {
	Path  string  `json:"path"`  // path of the file
	Nodes *string `json:"nodes"` // nodes that the file is for; null: not an agent's configuration
}

// follows reports whether the command repeats its passes.
func follows(c *cli.Context) bool {
	return c.Bool("follow") || (c.Bool("cut-over") || c.Bool("back")) && !c.Bool("dry-run")
}

// checkFlags refuses the flags that would have no effect.
func checkFlags(c *cli.Context) error {
	if port := c.Int("port"); port < 1 || port > 65535 {
		return command.UsageErrorf("%s: invalid --port %d: expected 1 to 65535", command.Name(c), port)
	}
	if nodes := c.String("login-nodes"); nodes != "" {
		if _, err := core.ExpandHosts(nodes); err != nil {
			return command.UsageErrorf("%s: --login-nodes: %w", command.Name(c), err)
		}
	}
	if c.Duration("interval") <= 0 {
		return command.UsageErrorf("%s: --interval must be positive, such as 10s", command.Name(c))
	}
	if lease := c.Duration("lease"); lease < time.Second || lease > 30*24*time.Hour {
		return command.UsageErrorf("%s: invalid --lease %v: give 1s to 720h", command.Name(c), lease)
	}
	for _, rule := range []struct {
		broken         bool
		flags, problem string
	}{
		{c.Bool("verify"), "queue queue-assume queue-back cut-over back shared-nodes follow dry-run yes force accounts qos", "conflicts with --verify"},
		{!c.Bool("live") && !c.Bool("verify"), "slurm-bin only except queue follow dry-run yes", "requires --live"},
		{c.Bool("keep-source"), "gres topology cgroup enroot", "conflicts with --keep-source: the controllers read that file beside slurm.conf"},
		{c.Bool("live") || c.Bool("verify"), "keep-source", "conflicts with --live and --verify: set reconfigure.slurm_conf after the move"},
		{c.Bool("live"), "accounts qos", "conflicts with --live, which asks Slurm"},
		{!c.Bool("live"), "queue-assume queue-back cut-over back shared-nodes history-since history-rescan lease", "requires --live"},
		{c.Bool("queue-back"), "only except queue queue-assume follow", "conflicts with --queue-back"},
		{c.Bool("back"), "only except queue queue-assume queue-back cut-over history-since history-rescan", "conflicts with --back"},
		{c.Bool("cut-over"), "only queue-back", "conflicts with --cut-over"},
		{c.Bool("cut-over") && regexp.MustCompile("nodes|dependencies|queue").MatchString(c.String("except")), "except", "cannot skip nodes, dependencies or queue with --cut-over"},
		{!follows(c), "interval", "requires --follow, --cut-over or --back"},
		{c.Bool("follow"), "dry-run", "conflicts with --follow"},
	} {
		for flag := range strings.FieldsSeq(rule.flags) {
			if rule.broken && c.IsSet(flag) {
				return command.UsageErrorf("%s: --%s %s", command.Name(c), flag, rule.problem)
			}
		}
	}
	return nil
}

// ConfPath returns the path of slurm.conf: from the argument, from SLURM_CONF, or Slurm's default.
func ConfPath(c *cli.Context) string {
	path := cmp.Or(c.Args().First(), os.Getenv("SLURM_CONF"), "/etc/slurm/slurm.conf")
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return filepath.Join(path, "slurm.conf")
	}
	return path
}

func inputOf(c *cli.Context) slurmimport.Input {
	return slurmimport.Input{
		SlurmConf: ConfPath(c), GresConf: c.String("gres"), TopologyConf: c.String("topology"), CgroupConf: c.String("cgroup"),
		EnrootConf: c.String("enroot"), KeepSource: c.Bool("keep-source"),
		Dump: c.String("accounts"), QOS: c.String("qos"), Port: c.Int("port"), LoginNodes: c.String("login-nodes"),
	}
}

func importSlurm(c *cli.Context) error {
	if err := checkFlags(c); err != nil {
		return err
	}
	if c.Bool("verify") {
		return verifyBoth(c)
	}
	if c.Bool("live") {
		return importLive(c)
	}
	in := inputOf(c)
	in.UserNames = func(spellings ...string) (names username.Names, err error) {
		err = names.Resolve(c.Context, nil, spellings...)
		return names, err
	}
	result, err := slurmimport.Import(in)
	if err != nil {
		return &command.ExitError{Code: core.ExitBadInput, Err: err}
	}
	dir, report := c.String("output"), FormatNotes(result.Notes)
	files := append(result.Files, slurmimport.File{Name: "report.txt", Contents: []byte(report)})
	if err := WriteFiles(c, dir, files, 0o644); err != nil {
		return err
	}
	for _, path := range OtherAgentFiles(dir, files) {
		command.Warn(c.App.ErrWriter, path+" is not from this import; remove it if it is outdated")
	}
	output := importOutput{Notes: result.Notes}
	for _, file := range files {
		written := fileOutput{Path: filepath.Join(dir, file.Name)}
		if file.Nodes != "" {
			written.Nodes = &file.Nodes
		}
		output.Files = append(output.Files, written)
	}
	return command.Printf(c, output, "%s%s", report, formatSummary(result, output.Files))
}
