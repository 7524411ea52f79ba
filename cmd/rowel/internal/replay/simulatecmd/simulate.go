package simulatecmd

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/plugincmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/simulation"
)

// Simulate returns the command "rowel simulate".
func Simulate() *cli.Command {
	return &cli.Command{
		Name:     "simulate",
		Category: command.CategoryCluster,
		Usage:    "replay a workload under a specification, a policy or a rule",
		Description: command.Manual(`Replays jobs through the controller's admission and scheduler on a simulated clock, and prints wait times,
utilisation and fairness. --trace reads a directory of "rowel assess", the output of Slurm's sacct, the Standard Workload Format or a pod list,
and --from-history takes the jobs, the nodes and the specification of a Rowel cluster. Without either, the workload is synthetic.
--spec gives the partitions, QOS, accounts, limits and plugins. --against and --against-spec replay the same jobs under a change, and show
who gains and who loses. A job that ran is exempt from what the unchanged configuration would refuse, unless --spec or --rule is given
without a comparison. --automation and --faults add automations and node faults, and report useful work and powered node-hours.
--fill runs a GPU packing test instead: jobs arrive in random order, none ends, and those that do not start are dropped.`,
			`rowel simulate --trace rowel-assessment --against-spec new.hcl --report new.html
			rowel simulate --policy mypolicy.wasm --against backfill --trace CTC-SP2-1996-3.1-cln.swf.gz --plot ctc.svg
			rowel simulate --trace sacct.txt --slurm-conf /etc/slurm/slurm.conf
			rowel simulate --policy pack-gpu --trace pods.csv --inventory nodes.csv --fill 1.3 --runs 10
			rowel simulate --policy mypolicy.wasm --from-history --nodes 200x64x256G`,
			command.ExitDone, command.ExitUsage,
			"65 an input file is invalid, a policy refuses its configuration, or every job is refused",
			command.ExitUnavailable, command.ExitCannotCreate),
		Flags: remote.Flags(append([]cli.Flag{
			&cli.StringFlag{
				Name: "policy", Value: plugin.DefaultPolicy,
				Usage: "`POLICY` .wasm or .lua file, installed NAME[@VERSION], or shipped policy; a rule runs with the default (default: the specification's, or backfill)",
			},
			&cli.StringFlag{
				Name:  "config",
				Usage: "`FILE.json` configuration of --policy (default: its active configuration, if any)",
			},
			&cli.StringFlag{Name: "against", Usage: "`POLICY` second policy or rule to run on the same workload (default: none)"},
			againstConfigFlag(),
			&cli.StringFlag{
				Name:  "spec",
				Usage: "`FILE` specification, as import slurm or export writes it; agent files beside it give the nodes (default: that of the workload)",
			},
			againstSpecFlag(),
			ruleFlag(),
			plugincmd.FeedFlag(),
			&cli.StringFlag{
				Name:  "trace",
				Usage: "`FILE` directory of rowel assess, output of sacct, an SWF trace, or a pod list in CSV; may be compressed with gzip (default: a synthetic workload)",
			},
			&cli.BoolFlag{Name: "from-history", Usage: "use the cluster's specification and nodes, and up to 100000 of its latest jobs"},
			&cli.StringFlag{Name: "since", Usage: "`TIME` begin the replay then, with the jobs that were pending or running (default: the workload's start)"},
			&cli.StringFlag{Name: "until", Usage: "`TIME` leave out later submissions (default: none)"},
			timeZoneFlag(),
			&cli.StringFlag{
				Name:  "nodes",
				Usage: "`NxCPUS[xMEMORY]` comma-separated groups, such as 200x64x256G (default: the trace's, or 100x64)",
			},
			&cli.StringFlag{Name: "slurm-conf", Usage: "`FILE` take the nodes from this slurm.conf, and the specification too if the trace has partitions (default: none)"},
			&cli.StringFlag{
				Name:  "node-labels",
				Usage: "`KEY=N` give each N consecutive nodes one value of a label; comma-separated, such as row=128,rack=32 (default: none)",
			},
			&cli.IntFlag{
				Name: "jobs", Value: 5000,
				Usage: "`N` number of jobs in a synthetic workload (default: 5000)",
			},
			&cli.Float64Flag{
				Name: "load", Value: 0.9,
				Usage: "`PART` offered load of a synthetic workload, as a fraction of capacity (default: 0.9)",
			},
			&cli.Float64Flag{
				Name:  "heterogeneous",
				Usage: "`PART` split this fraction of the multi-node jobs into two components, from 0 to 1 (default: 0)",
			},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "`N` random seed of a synthetic workload, of --heterogeneous, of outages and failing jobs, or of the first run (default: 1)"},
			&cli.StringFlag{Name: "inventory", Usage: "`FILE.csv` take the nodes, with their GPUs, from this node list (default: none)"},
			&cli.Float64Flag{Name: "fill", Usage: "`PART` run a packing test with jobs that request this multiple of the GPUs, such as 1.3 (default: none)"},
			runsFlag(), parallelFlag(), timeStepFlag(),
			&cli.StringFlag{Name: "report", Usage: "`FILE.html` write the comparison as a page that loads nothing (default: none)"},
			&cli.StringFlag{Name: "waits", Usage: "`FILE.jsonl` write each job's recorded, simulated and changed wait, one JSON object a line (default: none)"},
			&cli.StringFlag{Name: "plot", Usage: "`FILE.svg` write a plot of utilisation and queue length over time (default: none)"},
			command.JSONFlag(),
		}, operationsFlags()...)...),
		Before: command.Args(0, 0),
		Action: simulate,
	}
}

func againstConfigFlag() cli.Flag {
	return &cli.StringFlag{Name: "against-config", Usage: "`FILE.json` configuration of the --against policy (default: its active configuration, if any)"}
}

func againstSpecFlag() cli.Flag {
	return &cli.StringFlag{Name: "against-spec", Usage: "`FILE` changed specification to replay the same workload under (default: none)"}
}

func timeZoneFlag() cli.Flag {
	return &cli.StringFlag{Name: "time-zone", Usage: "`ZONE` of the site, such as Europe/Berlin, for sacct's times and for rules (default: this machine's)"}
}

func runsFlag() cli.Flag {
	return &cli.IntFlag{
		Name: "runs", Value: 1,
		Usage: "`N` runs of each side, with shifted submissions, or number of packing tests (default: 5 for a comparison or report of a trace, else 1)",
	}
}

func simulate(c *cli.Context) error {
	if err := checkSimulateFlags(c); err != nil {
		return err
	}
	defer favourSpeed()()
	s, err := openWorkload(c, c.String("trace"), false)
	if err != nil {
		return err
	}
	if err := s.addChange(c, c.IsSet("against")); err != nil {
		return err
	}
	if c.IsSet("fill") {
		return s.pack(c)
	}
	replays, err := s.replay(c)
	if err != nil {
		return err
	}
	report := comparison.New(replays)
	command.WarnAll(c.App.ErrWriter, report.Warnings())
	if err := checkSomeJobRan(replays); err != nil {
		return err
	}
	if err := s.writeFiles(c, replays, report); err != nil {
		return err
	}
	text := s.resultsText(firstResults(replays))
	if report.All.Recorded != nil || report.Changed != "" || report.Runs > 1 {
		text += report.Text()
	}
	return command.Printf(c, s.output(replays, report), "%s", text)
}

// replay makes all runs of all sides.
func (s *workload) replay(c *cli.Context) (*comparison.Input, error) {
	r, err := s.prepareReplay(c)
	if err != nil {
		return nil, err
	}
	defer r.close()
	defer r.announce()()
	if err := r.checkAcceptance(); err != nil {
		return nil, err
	}
	return r.in, r.replay()
}

// checkSimulateFlags refuses the flags that exclude each other, or would have no effect.
func checkSimulateFlags(c *cli.Context) error {
	given := func(names string) []string {
		return slices.DeleteFunc(strings.Fields(names), func(name string) bool { return !c.IsSet(name) })
	}
	exclusive := []string{"nodes slurm-conf inventory", "trace from-history"}
	for name := range strings.FieldsSeq("plot report waits spec against-spec since until parallel time-step") {
		exclusive = append(exclusive, "fill "+name)
	}
	for _, names := range exclusive {
		if set := given(names); len(set) > 1 {
			return command.UsageErrorf("%s: --%s and --%s are mutually exclusive: give one of them", command.Name(c), set[0], set[1])
		}
	}
	switch split, fill := c.Float64("heterogeneous"), c.Float64("fill"); {
	case !(split >= 0 && split <= 1):
		return command.UsageErrorf("%s: --heterogeneous must be from 0 to 1", command.Name(c))
	case c.IsSet("fill") && !(fill > 0 && fill <= 10):
		return command.UsageErrorf("%s: --fill must be above 0 and at most 10, such as 1.3", command.Name(c))
	}
	return checkRuns(c)
}

// checkRuns refuses invalid values of the flags that say how the runs are made.
func checkRuns(c *cli.Context) error {
	if runs := c.Int("runs"); runs < 1 || runs > 1000 {
		return command.UsageErrorf("%s: --runs must be from 1 to 1000", command.Name(c))
	}
	if parallelRuns(c) < 1 {
		return command.UsageErrorf("%s: --parallel must be at least 1", command.Name(c))
	}
	_, err := timeStep(c, simulation.Effort{})
	return err
}

func ruleFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:  "rule",
		Usage: "`FILE[=CONFIG.json]` scheduling rule to run in front of each policy, in the order given; repeatable (default: none)",
	}
}
