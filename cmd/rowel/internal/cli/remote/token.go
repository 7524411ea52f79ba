package remote

import (
	"context"
	"fmt"
	"io"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// WarnOfToken warns if a new token can do less than its creator expects.
func WarnOfToken(ctx context.Context, w io.Writer, from *client.Client, made core.Token) {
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
