package squeue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// resolveUsers finds the cluster's names for the users by which the controller cannot filter.
func (f *filter) resolveUsers(c *cli.Context, from *client.Client) (err error) {
	if f.owners.Names() == nil {
		if f.localOwners, err = username.Widen(c.Context, from, f.owners); err != nil {
			return err
		}
	}
	if c.Bool("notme") {
		f.excluded, err = username.Widen(c.Context, from, []string{jobflag.UserName()})
	}
	return err
}

// reportInvalidUsers names the users of --user that do not exist. As in Slurm, the command still succeeds.
func reportInvalidUsers(c *cli.Context, from *client.Client, jobs []*core.Job) {
	for _, user := range values(c, "user") {
		hasJob := slices.ContainsFunc(jobs, slurmjob.Owners{user}.Own)
		if !hasJob && unknownHere(user) && unknownToCluster(c.Context, from, user) {
			fmt.Fprintf(c.App.ErrWriter, "squeue: error: Invalid user: %s\n\n", view.Printable(user))
		}
	}
}

func unknownHere(user string) bool {
	_, err := client.Accounts().User(user)
	if uid, notNumber := strconv.ParseUint(user, 10, 32); err != nil && notNumber == nil {
		_, err = client.Accounts().UserByID(uint32(uid))
	}
	return err != nil && !errors.Is(err, client.ErrNoAnswer)
}

// unknownToCluster is for a client without the cluster's name service.
func unknownToCluster(ctx context.Context, from *client.Client, user string) bool {
	if names, err := from.UserNames(ctx, user); err != nil || len(names) > 0 {
		return false
	}
	filter := client.SpecFilter{OnlyUsers: true, Users: []string{user}, OnlyAccounts: true, Stale: true}
	spec, _, err := from.PartOfSpec(ctx, filter)
	return err == nil && !slices.ContainsFunc(spec.Users, func(u core.User) bool { return u.Name == user })
}
