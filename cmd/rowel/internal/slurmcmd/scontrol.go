package slurmcmd

import (
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
)

// Scontrol returns the command "rowel scontrol".
func Scontrol() *cli.Command {
	return &cli.Command{
		Name:      "scontrol",
		Category:  command.CategorySlurm,
		Usage:     "look at jobs and nodes and change them, in Slurm's words",
		ArgsUsage: "show|update|hold|release|requeue|... ...",
		Description: command.Manual(`Understands scontrol's requests that docs/slurm.md lists and does what rowel's own commands do. "show hostnames" and
"show hostlist" ask no controller; the list is the job's own if none is given.`,
			`rowel scontrol show job 7
			rowel scontrol show hostnames "$SLURM_JOB_NODELIST"
			rowel scontrol update JobId=7 TimeLimit=2:00:00
			rowel scontrol update NodeName=n1 State=DRAIN Reason="new fan"
			rowel scontrol update PartitionName=gpu State=DOWN`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(),
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			args := c.Args().Slice()
			if len(args) > 1 && strings.EqualFold(args[0], "show") && strings.HasPrefix(strings.ToLower(args[1]), "host") {
				return showHosts(c, args[1], strings.Join(args[2:], ","))
			}
			if len(args) > 1 && strings.EqualFold(args[0], "show") && strings.HasPrefix(strings.ToLower(args[1]), "step") {
				_, attached, _ := strings.Cut(args[1], "=")
				return showSteps(c, append(args[2:], attached))
			}
			if handled, err := scontrolInCheck(c, args); handled {
				return err
			}
			words, err := fromScontrol(args)
			if err != nil {
				return command.UsageErrorf("%s: %w", command.Name(c), err)
			}
			for _, name := range []string{"address", "patience"} {
				if c.IsSet(name) {
					words = append(words, fmt.Sprintf("--%s=%v", name, c.Value(name)))
				}
			}
			return command.ExitWith(command.Run(c.App, words))
		},
	}
}

// showHosts expands a host list to one name per line, or folds names into a host list.
func showHosts(c *cli.Context, how, list string) error {
	if list == "" {
		list = os.Getenv("SLURM_JOB_NODELIST")
	}
	hosts, err := core.ExpandHosts(list)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	text := strings.Join(hosts, "\n")
	if strings.HasPrefix(strings.ToLower(how), "hostlist") {
		text = core.FoldHosts(hosts)
	}
	_, err = fmt.Fprintln(c.App.Writer, text)
	return err
}

// fromScontrol translates scontrol arguments to a native command line.
func fromScontrol(args []string) ([]string, error) {
	verb, rest := strings.ToLower(args[0]), args[1:]
	if own, ok := map[string][]string{
		"hold": {"hold"}, "uhold": {"hold", "--releasable"}, "release": {"release"},
		"requeue": {"requeue"}, "requeuehold": {"requeue", "--hold"}, "suspend": {"suspend"}, "resume": {"resume"},
	}[verb]; ok {
		return append(own, rest...), nil
	}
	switch verb {
	case "ping":
		return []string{"status"}, nil
	case "show":
		return fromShow(rest)
	case "update":
		return fromUpdate(rest)
	case "top":
		return append([]string{"update", "--first"}, command.SplitList(strings.Join(rest, ","))...), nil
	case "write":
		return fromWrite(rest)
	}
	return nil,
		fmt.Errorf("%.80q is not supported: there are show, write batch_script, update, top, hold, uhold, release, requeue, requeuehold, suspend, resume and ping", args[0])
}

func fromShow(args []string) ([]string, error) {
	what, which := "", ""
	if len(args) > 0 {
		what, which, _ = strings.Cut(strings.ToLower(args[0]), "=")
	}
	if len(args) > 1 {
		which = args[1][strings.Index(args[1], "=")+1:]
	}
	switch {
	case strings.HasPrefix(what, "job"):
		return append([]string{"job", "show"}, command.SplitList(which)...), nil
	case strings.HasPrefix(what, "node") && which != "":
		nodes, err := core.ExpandHosts(which)
		return append([]string{"node", "show"}, nodes...), err
	case strings.HasPrefix(what, "node"):
		return []string{"node", "show"}, nil
	case strings.HasPrefix(what, "part"):
		return append([]string{"partition", "show"}, command.SplitList(which)...), nil
	case strings.HasPrefix(what, "conf"):
		return []string{"export"}, nil
	case strings.HasPrefix(what, "res"):
		return append([]string{"reservation", "show"}, command.SplitList(which)...), nil
	}
	return nil,
		fmt.Errorf("there are show job [NUMBER], step [JOB[.STEP]], node [NAMES], partition [NAME], reservation [NAME], config, hostnames LIST and hostlist NAMES")
}

// fromWrite reads "write batch_script JOB [FILE]".
func fromWrite(args []string) ([]string, error) {
	if len(args) < 2 || len(args) > 3 || !strings.EqualFold(args[0], "batch_script") {
		return nil, fmt.Errorf("there is write batch_script JOB [FILE]")
	}
	if len(args) == 2 {
		args = append(args, "slurm-"+args[1]+".sh")
	}
	return []string{"job", "script", args[1], args[2]}, nil
}

// jobUpdates maps the keys of "scontrol update JobId=..." to the flags of rowel update.
var jobUpdates = map[string]string{
	"timelimit": "time", "jobname": "job-name", "name": "job-name", "partition": "partition", "comment": "comment",
	"nice": "nice", "priority": "priority", "arraytaskthrottle": "array-limit",
	"account": "account", "qos": "qos", "features": "constraint", "reqnodelist": "nodelist", "excnodelist": "exclude",
	"starttime": "begin", "deadline": "deadline", "dependency": "dependency",
}

func fromUpdate(args []string) ([]string, error) {
	given := map[string]string{}
	var jobOptions []string
	for _, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, fmt.Errorf("%.80q is not KEY=VALUE", arg)
		}
		if key = strings.ToLower(key); key == "timelimit+" || key == "timelimit-" {
			key, value = "timelimit", key[len(key)-1:]+value
		}
		given[key] = value
		if option := jobUpdates[key]; option != "" {
			jobOptions = append(jobOptions, "--"+option+"="+value)
		}
	}
	for _, key := range []string{"jobid", "job"} {
		if id := given[key]; id != "" {
			if len(jobOptions) != len(args)-1 {
				return nil,
					fmt.Errorf("of a job there are TimeLimit, JobName, Partition, Account, QOS, Comment, Nice, Priority, ArrayTaskThrottle, Features, ReqNodeList, ExcNodeList, StartTime, Deadline and Dependency to update")
			}
			return append([]string{"update", id}, jobOptions...), nil
		}
	}
	if name := given["partitionname"]; name != "" {
		if given["state"] == "" || len(args) != 2 {
			return nil,
				fmt.Errorf("of a partition there is State=UP, DOWN, DRAIN or INACTIVE to update; rowel apply changes the rest")
		}
		return []string{"partition", "state", strings.ToLower(given["state"]), name}, nil
	}
	nodes, err := core.ExpandHosts(given["nodename"])
	if given["nodename"] == "" || err != nil {
		return nil, fmt.Errorf("say what to update with JobId=NUMBER, NodeName=NAMES or PartitionName=NAME")
	}
	switch strings.ToUpper(given["state"]) {
	case "DRAIN":
		return append([]string{"node", "drain", "--reason=" + given["reason"]}, nodes...), nil
	case "RESUME", "UNDRAIN", "IDLE":
		return append([]string{"node", "resume"}, nodes...), nil
	}
	return nil, fmt.Errorf("of a node there are State=DRAIN Reason=TEXT and State=RESUME to update")
}
