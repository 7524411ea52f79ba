package acctedit

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/core"
)

// UserName returns the name under which a user is stored, or else the cluster's name for the spelling. A record with exactly
// that spelling comes first, so that a duplicate can be deleted.
func (e *Editor) UserName(spelling string) string {
	if u := e.findUser(spelling); u != nil {
		return u.Name
	}
	return e.Names.Of(spelling)
}

func (e *Editor) findUser(spelling string) *core.User {
	if u := e.users.byName[spelling]; u != nil {
		return u
	}
	name := e.Names.Of(spelling)
	if u := e.users.find(name); u != nil && username.EqualFold(u.Name, name) {
		return u
	}
	return nil
}

// newUserName returns the name of a new user. One whom no name service knows is stored in lower case, as in Slurm.
func (e *Editor) newUserName(spelling string) (string, error) {
	name, lower := e.Names.Of(spelling), strings.ToLower(spelling)
	if !core.IsUserName(name) {
		return "", fmt.Errorf(`invalid user name %.80q: use the name that "id -un" prints`, name)
	}
	knownToCluster := name != spelling || e.Names.Of(lower) == name
	if knownToCluster || username.Local(name) == name {
		return name, nil
	}
	return lower, nil
}
