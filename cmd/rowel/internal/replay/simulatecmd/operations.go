package simulatecmd

import (
	"bufio"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core/simulation"
	"github.com/rowelhq/rowel/sdk/abi"
)

// operationsFlags returns the flags of simulate that describe a simulation.Operations.
func operationsFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{
			Name:  "automation",
			Usage: "`NAME|FILE[=CONFIG.json]` automation to run, with the grants that it requests; repeatable (default: none)",
		},
		&cli.StringFlag{Name: "faults", Usage: "`FILE` JSON trace of node faults to replay; may be compressed with gzip (default: none)"},
		&cli.StringFlag{
			Name: "fault-effect", Value: "hang",
			Usage: "`EFFECT` hang: a faulty node fails a health check and its jobs hang; crash: it goes down (default: hang)",
		},
		&cli.IntFlag{Name: "failing-jobs", Usage: "`N` further jobs that fail through their users' errors, in bursts (default: 0)"},
		&cli.IntFlag{Name: "outages", Usage: "`N` shared outages, in which many sound nodes fail one health check (default: 0)"},
		&cli.IntFlag{Name: "outage-nodes", Usage: "`N` consecutive nodes in each shared outage (default: all)"},
		&cli.StringFlag{Name: "outage-time", Value: "30m", Usage: "`DURATION` length of each shared outage (default: 30m)"},
		&cli.StringFlag{
			Name: "checkpoint-interval", Value: "0s",
			Usage: "`DURATION` how often jobs save their work, such as 30m; 0s is never (default: 0s)",
		},
		&cli.StringFlag{
			Name: "restart-time", Value: "0s",
			Usage: "`DURATION` time that a restarted job takes to resume its work (default: 0s)",
		},
		&cli.StringFlag{
			Name: "boot-time", Value: "5m",
			Usage: "`DURATION` time that a node takes to power up or reboot (default: 5m)",
		},
		&cli.StringFlag{
			Name:  "preempting-users",
			Usage: "`USERS` comma-separated users whose jobs preempt all others (default: none)",
		},
	}
}

// loadOperations reads operationsFlags, and loads the automations. It returns nil if no flag is set.
func (l *policyLoader) loadOperations() (ops *simulation.Operations, err error) {
	c := l.c
	if !hasOperations(c) {
		return nil, nil
	}
	if ops, err = parseOperations(c); err != nil {
		return nil, err
	}
	automations, err := l.loadFlag(abi.KindAutomation)
	for _, p := range automations {
		if m := p.Manifest(); slices.Contains(m.Inputs, abi.InputMeasured) {
			l.warnOnce("automation " + m.Name + " reads the measured usage of jobs, which a simulation does not have")
		}
		ops.Automations = append(ops.Automations, p)
	}
	return ops, err
}

func parseOperations(c *cli.Context) (ops *simulation.Operations, err error) {
	effect := c.String("fault-effect")
	ops = &simulation.Operations{Crash: effect == "crash", PreemptingUsers: command.SplitList(c.String("preempting-users"))}
	for _, flag := range []struct {
		name string
		to   *time.Duration
	}{{"checkpoint-interval", &ops.Checkpoint}, {"restart-time", &ops.Restart}, {"boot-time", &ops.Boot}, {"outage-time", &ops.OutageTime}} {
		text := c.String(flag.name)
		if *flag.to, err = time.ParseDuration(text); err != nil || *flag.to < 0 || *flag.to > 8760*time.Hour {
			return nil, command.UsageErrorf("%s: invalid --%s %.40q: expected a duration from 0s to 8760h, such as 5m",
				command.Name(c), flag.name, text)
		}
	}
	ops.Seed = c.Uint64("seed")
	for _, flag := range []struct {
		name string
		to   *int
		most int
	}{{"failing-jobs", &ops.FailingJobs, 1_000_000}, {"outages", &ops.Outages, 1000}, {"outage-nodes", &ops.OutageNodes, maxTraceNodes}} {
		if *flag.to = c.Int(flag.name); *flag.to < 0 || *flag.to > flag.most {
			return nil, command.UsageErrorf("%s: invalid --%s %d: expected a number from 0 to %d", command.Name(c), flag.name, *flag.to, flag.most)
		}
	}
	switch {
	case !c.IsSet("outages") && (c.IsSet("outage-nodes") || c.IsSet("outage-time")):
		return nil, command.UsageErrorf("%s: --outage-nodes and --outage-time require --outages", command.Name(c))
	case ops.OutageTime < time.Second:
		return nil, command.UsageErrorf("%s: invalid --outage-time %v: expected at least 1s", command.Name(c), ops.OutageTime)
	case effect != "hang" && effect != "crash":
		return nil, command.UsageErrorf("%s: invalid --fault-effect %.40q: expected hang or crash", command.Name(c), effect)
	case c.IsSet("faults"):
		err = readInput("faults", c.String("faults"), func(text *bufio.Reader) (err error) {
			ops.Faults, err = simulation.ReadFaults(text)
			return err
		})
	case c.IsSet("fault-effect"):
		return nil, command.UsageErrorf("%s: --fault-effect requires --faults", command.Name(c))
	}
	return ops, err
}
