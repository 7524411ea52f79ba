// Package scontrol implements Slurm's scontrol. It leaves changes of jobs to the native commands.
package scontrol

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Command returns the command "rowel scontrol".
// Without formatSpec, which needs the HCL library, "show config" runs the rowel program.
func Command(now command.Clock, formatSpec func(*core.ClusterSpec) []byte) *cli.Command {
	return &cli.Command{
		Name:      "scontrol",
		Category:  command.CategorySlurm,
		Usage:     "show and change jobs, nodes, partitions and reservations as Slurm does",
		ArgsUsage: "[show|update|hold|release|requeue|... ...]",
		Description: command.Manual(`Runs one request of Slurm's scontrol or, without arguments, one for each line of
standard input. Keywords may be abbreviated and in any case. docs/slurm.md lists the requests.`,
			`rowel scontrol show job 7
			rowel scontrol show hostnames "$SLURM_JOB_NODELIST"
			rowel scontrol update JobId=7 TimeLimit=2:00:00
			rowel scontrol update NodeName=n1 State=DRAIN Reason="new fan"
			rowel scontrol update PartitionName=gpu State=DOWN`,
			command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat([]cli.Flag{
			&cli.BoolFlag{Name: "oneliner", Aliases: []string{"o"}, Usage: "print each record on one line"},
			&cli.BoolFlag{
				Name: "details", Aliases: []string{"d"}, Usage: "add a job's resources on each node and its derived exit code",
			},
			&cli.BoolFlag{Name: "quiet", Aliases: []string{"Q"}, Usage: "omit informational messages"},
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "print the native command that makes a change"},
			&cli.BoolFlag{Name: "all", Aliases: []string{"a"}, Usage: "include hidden partitions"},
			&cli.BoolFlag{Name: "hide", Usage: "omit hidden partitions, unless you are an operator"},
			&cli.BoolFlag{Name: "future", Aliases: []string{"F"}, Usage: "include nodes in state FUTURE"},
			&cli.BoolFlag{Name: "sibling", Usage: "include the sibling jobs of a federation (Rowel has none)"},
		}, slurmcli.DocumentFlags(), slurmcli.ClusterFlags())...),
		Action: func(c *cli.Context) error {
			if err := slurmcli.FromEnvironment(c, nil); err != nil {
				return err
			}
			s := &session{Context: c, now: now, formatSpec: formatSpec}
			if c.NArg() == 0 {
				return slurmcli.Interact(c, slurmcli.Input(c), "all details hide oneliner quiet verbose", s.run)
			}
			return s.run(c.Args().Slice())
		},
	}
}

// session is one invocation of scontrol.
type session struct {
	*cli.Context
	now        command.Clock
	formatSpec func(*core.ClusterSpec) []byte // nil in rowel-lite
}

func (s *session) ctx() context.Context { return s.Context.Context }

// keyword is a request, or an entity of show.
type keyword struct {
	names string // separated by spaces
	run   func(s *session, args []string) error
}

// find returns the keyword with that name or, failing that, the first one that word abbreviates.
func find(keywords []keyword, word string) *keyword {
	word = strings.ToLower(word)
	for _, matches := range []func(string) bool{
		func(name string) bool { return name == word },
		func(name string) bool { return word != "" && strings.HasPrefix(name, word) },
	} {
		for i := range keywords {
			if slices.ContainsFunc(strings.Fields(keywords[i].names), matches) {
				return &keywords[i]
			}
		}
	}
	return nil
}

// refused is a keyword that Rowel does not support.
func refused(names, instead string) keyword {
	return keyword{names, func(*session, []string) error {
		return usagef("%s is not supported: %s", strings.ReplaceAll(names, " ", " or "), instead)
	}}
}

func usagef(format string, args ...any) error {
	return command.UsageErrorf("scontrol: "+format, args...)
}

func requests() []keyword {
	return []keyword{
		{"show", show},
		{"update", withHostFunctions(update)},
		{"ping", func(s *session, _ []string) error { return s.ping("Slurmctld", "openapi_ping_array_resp", Pings) }},
		{"help", func(s *session, _ []string) error { return command.Execute(s.App, []string{"scontrol", "--help"}) }},
		{"hold", control(onlyPending, "hold")},
		{"uhold holdu", control(onlyPending, "hold", "--releasable")},
		{"release", control(unfinished, "release")},
		{"requeue", control(notPending, "requeue")},
		{"requeuehold", control(notPending, "requeue", "--hold")},
		{"suspend", control(onlyStarted, "suspend")},
		{"resume", control(onlySuspended, "resume")},
		{"top", control(onlyPending, "update", "--first")},
		{"write", write},
		{"wait_job", waitJob},
		{"completing", completing},
		{"listpids", listPIDs},
		{"listjobs", listJobs},
		{"liststeps", listSteps},
		{"pidinfo", pidInfo},
		{"delete", withHostFunctions(remove)},
		{"version", func(s *session, _ []string) error { return s.printf("slurm %s\n", slurmfmt.Version) }},
		{"create", withHostFunctions(create)},
		{"reconfigure", reconfigure},
		{"reboot reboot_nodes", withHostFunctions(reboot)},
		{"cancel_reboot", withHostFunctions(cancelReboot)},
		{"power", withHostFunctions(power)},
		refused("takeover", `use "rowel member transfer"`),
		refused("shutdown abort", "stop the service on each machine"),
		{"token", token},
		{"notify", notify},
		refused("setdebug setdebugflags schedloglevel", "set the log level in config.hcl and send SIGHUP"),
		refused("fsdampeningfactor", "set priority.half_life in the specification"),
		refused("cluster", "select a cluster with --address"),
		refused("errnumstr", "Rowel's errors have no numbers"),
		refused("getaddrs", `use "scontrol show node"`),
	}
}

func (s *session) run(words []string) error {
	request := find(requests(), words[0])
	if request == nil {
		return usagef("invalid keyword: %.80q: docs/slurm.md lists the requests", words[0])
	}
	return request.run(s, words[1:])
}

// connect calls use with a client, after checking --clusters. The cluster's name is set for documents.
func (s *session) connect(use func(from *client.Client, cluster string) error) error {
	return slurmcli.Connect(s.Context, slurmcli.WantsDocument(s.Context), use)
}

// native runs one of Rowel's own commands on the same cluster.
func (s *session) native(words ...string) error {
	if len(slurmcli.Clusters(s.Context)) > 0 {
		if err := s.connect(func(*client.Client, string) error { return nil }); err != nil {
			return err
		}
	}
	s.trace(words...)
	for _, name := range []string{"address", "retry-timeout"} {
		if s.IsSet(name) {
			words = append(words, fmt.Sprintf("--%s=%v", name, s.Value(name)))
		}
	}
	return command.Execute(s.App, words)
}

// trace prints a native command if --verbose is given.
func (s *session) trace(words ...string) {
	if s.Bool("verbose") {
		fmt.Fprintln(s.App.ErrWriter, "scontrol: rowel", view.Printable(strings.Join(words, " ")))
	}
}

func (s *session) printf(format string, args ...any) error {
	_, err := fmt.Fprintf(s.App.Writer, format, args...)
	return err
}

// inform prints a line unless --quiet is given.
func (s *session) inform(format string, args ...any) error {
	if s.Bool("quiet") {
		return nil
	}
	return s.printf("%s\n", view.Printable(fmt.Sprintf(format, args...)))
}

// notFound reports a missing node, partition or reservation as Slurm does: on standard output, with exit code 1.
func (s *session) notFound(kind, name string) error {
	if slurmcli.WantsDocument(s.Context) {
		return slurmcli.Failf(s.Context, "%s %s not found", kind, view.Printable(name))
	}
	return cmp.Or(s.inform("%s %s not found", kind, name), command.ExitWith(core.ExitFailure))
}
