package remote

import (
	"cmp"
	"io"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
)

// WarnOfTokenRight warns if a new token can act for more users than was asked. Older controllers do not say.
func WarnOfTokenRight(w io.Writer, asked string, made core.Token) {
	if made.ActsFor != cmp.Or(asked, core.ActsForSelf) && (made.ActsFor != "" || made.Name == "root") {
		command.Warn(w, "warning: this token can act as "+made.Name+" and for other users, because the cluster is below feature level 7: replace it after the upgrade")
	}
}
