// Package username translates the spellings of a user's name, such as "ann.lee" for "Ann.Lee@example.org", into the one that
// the cluster uses. It is for commands that compare names themselves: the controller's filters accept every spelling.
package username

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/api/client"
)

// namesPerRequest lets a directory with 50 ms a name answer within the controller's time limit.
const namesPerRequest = 100

// Names has the cluster's name for each spelling that was resolved. The zero value changes no name.
type Names map[string]string

// Resolve adds the spellings that are missing. With a nil cluster, this machine's name service decides.
func (n *Names) Resolve(ctx context.Context, cluster *client.Client, spellings ...string) error {
	if *n == nil {
		*n = Names{}
	}
	missing := slices.DeleteFunc(slices.Clone(spellings), func(name string) bool { return name == "" || (*n)[name] != "" })
	slices.Sort(missing)
	for part := range slices.Chunk(slices.Compact(missing), namesPerRequest) {
		found, err := lookUp(ctx, cluster, part)
		if err != nil {
			return err
		}
		for _, name := range part {
			name = strings.Clone(name) // it may be part of a large text
			(*n)[name] = cmp.Or(found[name], name)
		}
	}
	return nil
}

// Of returns the cluster's name for a spelling, or the spelling if it is unknown.
func (n Names) Of(spelling string) string { return cmp.Or(n[spelling], spelling) }

// Widen returns the users of a filter, followed by the cluster's names for them. Older records may have either.
func (n Names) Widen(users []string) []string {
	all := slices.Clone(users)
	for _, user := range users {
		if name := n.Of(user); name != user {
			all = append(all, name)
		}
	}
	return all
}

// Widen resolves and widens the users of one filter. An empty one needs no request.
func Widen(ctx context.Context, cluster *client.Client, users []string) ([]string, error) {
	var names Names
	err := names.Resolve(ctx, cluster, users...)
	return names.Widen(users), err
}

// Local returns this machine's name for the UID of a spelling, or "" if it is unknown.
func Local(spelling string) string {
	account, err := client.Accounts().User(spelling)
	if err != nil {
		return ""
	}
	account, _ = client.Accounts().UserByID(account.UID) // a failure gives the last known name, or none
	return account.Name
}

func lookUp(ctx context.Context, cluster *client.Client, spellings []string) (map[string]string, error) {
	if cluster != nil {
		return cluster.UserNames(ctx, spellings...)
	}
	found := map[string]string{}
	for _, spelling := range spellings {
		found[spelling] = Local(spelling)
	}
	return found, ctx.Err()
}

// EqualFold compares two names in any case, as Slurm's database does, unless they are two accounts of this machine.
func EqualFold(a, b string) bool {
	if a == b || !strings.EqualFold(a, b) {
		return a == b
	}
	first, second := Local(a), Local(b)
	return first == "" || second == "" || first == second
}
