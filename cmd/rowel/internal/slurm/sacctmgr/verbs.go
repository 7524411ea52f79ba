package sacctmgr

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

// session is one invocation of sacctmgr.
type session struct {
	*cli.Context
	now   command.Clock
	input *bufio.Reader // commands and confirmations
}

func (s *session) ctx() context.Context { return s.Context.Context }

func (s *session) usagef(format string, args ...any) error {
	return command.UsageErrorf(command.Name(s.Context)+": "+format, args...)
}

// names reports whether a word abbreviates one of a list, which is separated by spaces.
func names(word, list string) bool {
	return slices.ContainsFunc(strings.Fields(list), func(full string) bool { return slurmcli.Abbreviates(word, full) })
}

// action is what a verb does to an entity.
type action struct {
	entity string
	keys   func() keys
	run    func(statement) error
}

func (s *session) run(words []string) error {
	err := s.dispatch(words[0], words[1:])
	if o, is := errors.AsType[outcome](err); is {
		fmt.Fprintln(s.App.Writer, " "+o.text)
		return command.ExitWith(o.code)
	}
	return err
}

func (s *session) dispatch(verb string, args []string) error {
	const accounts, users, qos, coordinators, clusters = "accounts acct", "users", "qos", "coordinators", "clusters"
	switch all := settingKeys; {
	case names(verb, "show list"):
		return show(s.Context, args, s.now())
	case names(verb, "version"):
		_, err := fmt.Fprintln(s.App.Writer, "slurm", slurmfmt.Version)
		return err
	case names(verb, "dump"):
		return s.dump(args)
	case names(verb, "ping"):
		return scontrol.PingDatabase(s.Context)
	case s.Bool("readonly"):
		return s.usagef("%.80q is not allowed with --readonly", verb)
	case names(verb, "load"):
		return s.load(args)
	case names(verb, "add create"):
		return s.act(args, action{accounts, all, s.addAccounts}, action{users, all, s.addUsers}, action{qos, all, s.addQOS},
			action{coordinators, all, s.addCoordinators}, action{clusters, all, s.addCluster})
	case names(verb, "modify update"):
		return s.act(args, action{accounts, all, s.modifyAccounts}, action{users, all, s.modifyUsers},
			action{qos, all, s.modifyQOS}, action{clusters, all, s.modifyCluster}, action{"jobs", jobKeys, s.modifyJobs})
	case names(verb, "archive clear reconfigure rollup shutdown"):
		return s.usagef("%s is not supported: Rowel has no slurmdbd; see docs/accounting.md", verb)
	case names(verb, "delete remove"):
		return s.act(args, action{accounts, all, s.deleteAccounts}, action{users, all, s.deleteUsers},
			action{qos, all, s.deleteQOS}, action{coordinators, all, s.deleteCoordinators})
	}
	return s.usagef("invalid keyword: %.80q; use show, add, modify, delete, dump, load or ping", verb)
}

// act runs the action for the entity that the first word names.
func (s *session) act(args []string, actions ...action) error {
	var entities []string
	for _, a := range actions {
		if entities = append(entities, strings.Fields(a.entity)[0]); len(args) == 0 || !names(args[0], a.entity) {
			continue
		}
		st, err := a.keys().parse(args[1:])
		if err != nil {
			return s.usagef("%w", err)
		}
		return a.run(st)
	}
	return s.usagef("unsupported entity %.80q: use %s", append(args, "")[0], strings.Join(entities, ", "))
}
