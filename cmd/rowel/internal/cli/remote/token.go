package remote

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// WarnOfToken warns if a new token can do more or less than its creator expects. asked is the right to act for others.
func WarnOfToken(ctx context.Context, w io.Writer, from *client.Client, asked string, made core.Token) {
	// Older controllers do not say for whom a token acts.
	if made.ActsFor != cmp.Or(asked, core.ActsForSelf) && (made.ActsFor != "" || made.Name == "root") {
		if settings, _ := from.SlurmSettings(ctx); !settings.ImpliesActsFor() {
			command.Warn(w, "warning: this token can act as "+made.Name+" and for other users, because the cluster is below feature level 7: replace it after the upgrade")
		}
	}
	expected, err := core.ParseRole(made.Most)
	if err != nil && made.Name != "root" {
		return
	} else if err != nil {
		expected = core.RoleAdmin // as in Slurm
	}
	roles, _ := from.TokenRoles(ctx) // the token exists, so it must be printed
	if role, err := core.ParseRole(roles[made.ID]); err == nil && role < expected && expected > core.RoleUser {
		command.Warn(w, fmt.Sprintf("warning: this token has the %s role, not %s, until %s is in rights.%ss of the specification",
			role, expected, made.Name, expected))
	}
}
