// Package importcmd implements "rowel import", which converts the configuration of another batch system.
package importcmd

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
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
			Usage:     "convert a Slurm configuration to a specification and daemon configurations",
			ArgsUsage: "[SLURM.CONF | DIRECTORY]",
			Description: command.Manual(`Reads slurm.conf (default: $SLURM_CONF, or /etc/slurm/slurm.conf) with its
included files, and the gres.conf, topology.conf and cgroup.conf beside it. Writes spec.hcl, controller.hcl and one
agent-NODE.hcl for each group of equal nodes. Every setting that is not carried over unchanged is printed and saved in
report.txt, with its file, line and reason. A partition whose users cannot be determined is imported as inactive.
No cluster is contacted.`,
				`rowel import slurm /etc/slurm/slurm.conf
				rowel import slurm /etc/slurm --accounts cluster.cfg --qos qos.txt --output imported --port 7817`,
				"0 the files were written, possibly with settings left out", command.ExitUsage,
				"65 an input file is missing or invalid; each error is printed with its line",
				"73 an output file exists, or cannot be written"),
			Flags: []cli.Flag{
				&cli.StringFlag{Name: "accounts", Usage: "`FILE` accounts and users, from \"sacctmgr dump CLUSTER " +
					`file=FILE" (default: none)`},
				&cli.StringFlag{
					Name:  "qos",
					Usage: "`FILE` output of \"sacctmgr -P show qos\", if the dump has no QOS lines (default: none)",
				},
				&cli.StringFlag{Name: "gres", Usage: "`FILE` path of gres.conf (default: beside slurm.conf)"},
				&cli.StringFlag{Name: "topology", Usage: "`FILE` path of topology.conf (default: beside slurm.conf)"},
				&cli.StringFlag{Name: "cgroup", Usage: "`FILE` path of cgroup.conf (default: beside slurm.conf)"},
				&cli.StringFlag{
					Name: "enroot", Usage: "`FILE` path of enroot.conf (default: beside slurm.conf, in ../enroot or in /etc/enroot)",
				},
				&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "rowel-import", Usage: "`DIR` output directory (default: rowel-import)"},
				&cli.IntFlag{
					Name: "port", Value: 6817,
					Usage: "`PORT` API port of the controllers (default: 6817, which slurmctld also uses)",
				},
				&cli.BoolFlag{Name: "force", Usage: "replace existing output files"},
				command.JSONFlag(),
			},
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

func importSlurm(c *cli.Context) error {
	if port := c.Int("port"); port < 1 || port > 65535 {
		return command.UsageErrorf("%s: invalid --port %d: expected 1 to 65535", command.Name(c), port)
	}
	path := cmp.Or(c.Args().First(), os.Getenv("SLURM_CONF"), "/etc/slurm/slurm.conf")
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, "slurm.conf")
	}
	result, err := slurmimport.Import(slurmimport.Input{
		SlurmConf: path, GresConf: c.String("gres"), TopologyConf: c.String("topology"), CgroupConf: c.String("cgroup"),
		EnrootConf: c.String("enroot"),
		Dump:       c.String("accounts"), QOS: c.String("qos"), Port: c.Int("port"),
	})
	if err != nil {
		return &command.ExitError{Code: core.ExitBadInput, Err: err}
	}
	dir, report := c.String("output"), formatNotes(result.Notes)
	files := append(result.Files, slurmimport.File{Name: "report.txt", Contents: []byte(report)})
	if err := writeFiles(c, dir, files); err != nil {
		return err
	}
	output := importOutput{Notes: result.Notes}
	for _, file := range files {
		written := fileOutput{Path: filepath.Join(dir, file.Name)}
		if file.Nodes != "" {
			written.Nodes = &file.Nodes
		}
		output.Files = append(output.Files, written)
	}
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, output)
	}
	return command.Printf(c, nil, "%s%s", report, formatSummary(result, output.Files))
}
