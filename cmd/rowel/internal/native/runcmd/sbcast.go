package runcmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/filecopy"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// streamed is why the options that tune Slurm's transfer have no effect.
const streamed = "the file is streamed to each node directly"

// Broadcast returns the command "rowel sbcast".
func Broadcast() *cli.Command {
	return &cli.Command{
		Name:      "sbcast",
		Category:  command.CategorySlurm,
		Usage:     "copy a file to all nodes of a job",
		ArgsUsage: "SOURCE DEST",
		Description: command.Manual(`Copies SOURCE to DEST on each node of the job, with the permissions of SOURCE. If DEST is a directory, the copy
is put in it. Each node verifies a checksum before the file appears under its name. The copy runs as a step named
sbcast; without --force, another step first checks that DEST exists on no node.
SBCAST_FORCE, SBCAST_PRESERVE, SBCAST_COMPRESS, SBCAST_SEND_LIBS, SBCAST_EXCLUDE and SBCAST_TIMEOUT set the
defaults of their options.`,
			`rowel sbcast model.bin /tmp/model.bin
			rowel sbcast -f -p -j 7 solver /scratch/`,
			command.ExitDone, "1 usage error, SOURCE cannot be read, or the copy failed on at least one node",
			command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{Name: "force", Aliases: []string{"f"}, Usage: "replace DEST if it exists"},
			&cli.BoolFlag{Name: "preserve", Aliases: []string{"p"}, Usage: "keep the modification and access times"},
			&cli.StringFlag{
				Name: "jobid", Aliases: []string{"j"},
				Usage: "`JOB[.STEP]` copy to the nodes of this running job or step (default: the current job)",
			},
			&cli.StringFlag{Name: "nodelist", Aliases: []string{"w"}, Usage: "`NODES` copy only to these of its nodes (default: all)"},
			command.OptionalValue(&cli.StringFlag{
				Name: "send-libs", Usage: "`yes|no` also copy the program's shared libraries, into DEST_libs (default: no)",
			}),
			&cli.StringFlag{
				Name:  "exclude",
				Usage: "`DIRS` comma-separated directories that --send-libs omits, or NONE (default: /lib,/usr/lib,/lib64,/usr/lib64)",
			},
			&cli.StringFlag{Name: "fanout", Aliases: []string{"F", "treewidth"}, Usage: "`N` ignored with a warning: " + streamed},
			&cli.StringFlag{Name: "size", Aliases: []string{"s"}, Usage: "`SIZE` ignored with a warning: " + streamed},
			&cli.BoolFlag{Name: "no-allocation", Aliases: []string{"Z"}, Usage: "refused: files are copied only within a job"},
			command.OptionalValue(&cli.StringFlag{
				Name: "compress", Aliases: []string{"C"}, Usage: "`TYPE` compress in transit, unless TYPE is none (default: none)",
			}),
			&cli.StringFlag{
				Name: "timeout", Aliases: []string{"t"},
				Usage: "`SECONDS` fail after this long without progress (default: never)",
			},
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "report each node's copy"},
		),
		Before: command.Args(2, 2),
		Action: broadcast,
	}
}

// broadcastSetting returns the value of an option or else of its SBCAST_ variable.
func broadcastSetting(c *cli.Context, name string) (value string, given bool) {
	if c.IsSet(name) {
		return c.String(name), true
	}
	return os.LookupEnv("SBCAST_" + strings.ReplaceAll(strings.ToUpper(name), "-", "_"))
}

// parseTransfer reads sbcast's options, except those that select the nodes.
func parseTransfer(c *cli.Context) (*transfer, error) {
	t := &transfer{verbose: c.Bool("verbose")}
	_, t.keepTimes = broadcastSetting(c, "preserve")
	_, t.force = broadcastSetting(c, "force")
	for _, option := range []struct {
		name string
		set  func(string) error
	}{{"compress", t.SetCompress}, {"send-libs", t.SetLibraries}, {"exclude", t.SetExclude}, {"timeout", t.setTimeout}} {
		if text, given := broadcastSetting(c, option.name); given {
			if err := option.set(text); err != nil {
				return nil, fmt.Errorf("--%s: %w", option.name, err)
			}
		}
	}
	for _, name := range []string{"fanout", "size"} {
		if c.IsSet(name) {
			command.Warn(c.App.ErrWriter, "warning: --"+name+" is ignored: "+streamed)
		}
	}
	switch {
	case c.Bool("no-allocation"):
		return nil, fmt.Errorf("--no-allocation is not supported: run sbcast in a job, such as under salloc --nodelist")
	case c.String("jobid") == "" && !insideJob():
		return nil, fmt.Errorf("no job: run it inside a job, or give --jobid")
	}
	return t, checkUTF8(c, c.Args().Slice())
}

func (t *transfer) setTimeout(text string) error {
	seconds, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return fmt.Errorf("invalid value %.80q: give a number of seconds", text)
	}
	t.timeout = time.Duration(seconds) * time.Second
	return nil
}

func broadcast(c *cli.Context) error {
	t, err := parseTransfer(c)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	source, err := filecopy.Open(c.Args().Get(0))
	if err != nil {
		return core.Errorf(core.Invalid, "%s: %w", command.Name(c), err)
	}
	defer source.Close()
	sender, err := Submitter()
	if err != nil {
		return err
	}
	if t.Destination = c.Args().Get(1); !filepath.IsAbs(t.Destination) {
		t.Destination = sender.Directory + "/" + t.Destination // not cleaned: a final slash asks for a directory
	}
	if t.nodes, err = broadcastNodes(c); err != nil {
		return err
	}
	job, _, _ := strings.Cut(c.String("jobid"), ".")
	if t.job, err = findAllocation(c, job, &sender); err != nil {
		return err
	}
	t.environment = append(sender.Environment, sender.Limits...)
	return t.run(c.Context, c, source)
}

// broadcastNodes returns the nodes of --nodelist, or else those of the step in --jobid, or else none.
func broadcastNodes(c *cli.Context) (nodes []string, err error) {
	list, id := c.String("nodelist"), c.String("jobid")
	if strings.Contains(id, ".") && !strings.HasSuffix(id, ".extern") { // Slurm's extern step is on all nodes
		refs, err := jobflag.ParseStepRefs([]string{id})
		if err != nil {
			return nil, err
		}
		var steps []view.Record
		err = remote.Do(c, func(client *api.Client) (err error) {
			steps, err = slurmcli.NamedSteps(c, client, refs, false)
			return err
		})
		if err != nil {
			return nil, err
		} else if len(steps) == 0 || len(steps) > 1 && steps[0].Job.HetLeader() == 0 {
			return nil, core.Errorf(core.NotFound, "sbcast: Invalid job id specified: %s is not one running step; squeue -s lists them", id)
		}
		own := view.List(steps, func(s view.Record) string { return s.Step.Nodes }) // in each component
		list = cmp.Or(list, strings.Join(own, ","))
	}
	if list == "" {
		return nil, nil
	}
	if nodes, err = core.ExpandHosts(list); err != nil {
		return nil, command.UsageErrorf("%s: --nodelist: %w", command.Name(c), err)
	}
	return nodes, nil
}
