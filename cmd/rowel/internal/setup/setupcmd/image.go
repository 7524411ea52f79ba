package setupcmd

import (
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/authcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func destinationOf(ctx context.Context, cluster *client.Client) (to setup.Destination, _ error) {
	status, err := cluster.Status(ctx)
	if err != nil {
		return to, err
	}
	members, err := cluster.Setup(ctx)
	if err != nil {
		return to, err
	}
	settings, _, err := cluster.SharedSettings(ctx, false)
	return setup.Destination{Name: status.GetCluster(), Controllers: members.GetApiAddresses(), SharesSettings: settings.Version > 0}, err
}

// writeImage creates a token for diskless nodes, and writes their files.
func writeImage(c *cli.Context, wanted client.TokenRequest) error {
	dir := c.String("image")
	switch {
	case dir == "":
		return command.UsageErrorf("join-token: --image is empty: give the root directory of the nodes' image")
	case wanted.Role != core.TokenAgent:
		return command.UsageErrorf("join-token: --image is only for agents")
	case c.IsSet("comment"):
		return command.UsageErrorf("join-token: --comment conflicts with --image, which has its own")
	}
	if err := authcmd.CheckLife(c); err != nil {
		return err
	}
	image, err := setup.OpenImage(dir)
	if err != nil {
		return err
	}
	wanted.Reusable, wanted.Comment = true, core.ImageTokenComment
	return remote.Do(c, func(cluster *client.Client) error {
		to, err := destinationOf(c.Context, cluster)
		if err != nil {
			return err
		}
		token, secret, err := cluster.CreateToken(c.Context, wanted)
		if err != nil {
			return err
		}
		if err := image.Write(to, secret); err != nil {
			return errors.Join(err, cluster.RevokeToken(c.Context, token.ID))
		}
		if !to.SharesSettings {
			command.Warn(c.App.ErrWriter, "warning: this cluster has no shared settings: add the nodes' hooks and other keys to the image's config.hcl")
		}
		return command.Printf(c, authcmd.OutputWithoutSecret(token),
			"%s has the files for %s, with the token %s, valid until %s.\nWhoever can read the image can become any of these nodes that is off.\n",
			dir, token.Name, token.ID, notation.Time(token.ExpiresAt))
	})
}
