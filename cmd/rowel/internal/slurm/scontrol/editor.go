package scontrol

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// Editor changes nodes, partitions and reservations for scontrol and for the REST API. It needs no terminal.
type Editor struct {
	Client *client.Client
	Now    time.Time
	Notes  []string // warnings for the caller

	trace func(words ...string) // if not nil, it gets the native command that is equivalent to a change
}

// Assignment is one KEY=VALUE of create or update.
type Assignment = assignment

// Assign returns KEY=VALUE or, with the sign + or -, KEY+=VALUE or KEY-=VALUE.
func Assign(key, sign, value string) Assignment {
	return assignment{strings.ToLower(key), sign + value, sign}
}

// Change creates or updates one partition or reservation.
type Change struct {
	Name        string
	Assignments []Assignment
	Creates     bool
}

// edit calls use with an editor of the cluster, and prints its warnings.
func (s *session) edit(use func(*Editor) error) error {
	return s.connect(func(to *client.Client, _ string) error {
		e := &Editor{Client: to, Now: s.now(), trace: s.trace}
		err := use(e)
		command.WarnAll(s.App.ErrWriter, e.Notes)
		return err
	})
}

// note keeps the warnings of a request to the controller, and returns its error.
func (e *Editor) note(notes []string, err error) error {
	e.Notes = append(e.Notes, notes...)
	return err
}

// editSpec commits what change does to the specification. It is called again if another change comes first.
func (e *Editor) editSpec(ctx context.Context, change func(*inventory) error) error {
	nodes, err := e.Client.Nodes(ctx, false)
	if err != nil {
		return err
	}
	slices.SortFunc(nodes, func(a, b *core.Node) int { return core.CompareHosts(a.Name, b.Name) })
	return e.note(e.Client.EditSpec(ctx, client.SpecFilter{OnlyUsers: true}, func(spec *core.ClusterSpec) error {
		return change(&inventory{cluster: spec.Slurm.Name(), spec: spec, rules: cluster.New(spec), nodes: nodes, now: e.Now})
	}))
}

func (e *Editor) inventory(ctx context.Context) (*inventory, error) {
	return fetchInventory(ctx, e.Client, withoutAssociations, e.Now)
}

// resolveUsers finds the cluster's names for the lists of users in some changes.
func (e *Editor) resolveUsers(ctx context.Context, changes []Change) (username.Names, error) {
	var users []string
	for _, c := range changes {
		for _, a := range c.Assignments {
			abbreviated := func(key string) bool { return slurmcli.Abbreviates(a.key, key) }
			if !slices.ContainsFunc([]string{"Users", "AllowUsers", "DenyUsers"}, abbreviated) {
				continue
			}
			for _, item := range a.items() {
				users = append(users, strings.TrimLeft(item, "+-"))
			}
		}
	}
	var names username.Names
	err := names.Resolve(ctx, e.Client, users...)
	return names, err
}

func (v *inventory) foldUser(name *string) { *name = v.userNames.Of(*name) }
