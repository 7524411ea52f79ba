// Package acctedit changes the accounts, users and QOS of a specification by the rules of Slurm's accounting database.
// Package sacctmgr parses the commands, selects the records and commits the result.
package acctedit

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Slurm's database always has these. A specification gets them when a change first needs them.
const (
	Root      = "root" // the top account, and a user in it
	NormalQOS = "normal"
)

// ErrPartial means that a change has to be repeated on the whole specification.
var ErrPartial = errors.New("the change needs the whole specification")

// Editor collects the changes of one command. After an error, discard it and its specification.
type Editor struct {
	Names username.Names // set by the caller: the typed user names, also in lower case

	Notes  []string          // warnings for the caller
	Resets []core.ResetUsage // for the caller to send

	ActivatesBudget bool // the caller must activate that automation first

	spec     *core.ClusterSpec
	partial  bool
	accounts table[core.Account]
	users    table[core.User]
	qos      table[core.QOS]
	regraded []Association // their QOS list or default QOS has changed
	needsAll bool

	budgetUse    *core.PluginUse // nil: the automation is not active
	budgetConfig budgetConfig
	reconfigured bool
}

// Association names an account or, with User, a membership in it.
type Association struct{ Account, User, Partition string }

// New returns an editor of a specification. A partial one lacks some accounts and users, but not the first user.
func New(spec *core.ClusterSpec, partial bool) *Editor {
	e := &Editor{
		spec: spec, partial: partial,
		accounts: newTable(spec.Accounts, func(a *core.Account) string { return a.Name }),
		users:    newTable(spec.Users, func(u *core.User) string { return u.Name }),
		qos:      newTable(spec.QOS, func(q *core.QOS) string { return q.Name }),
	}
	e.budgetUse, e.budgetConfig = budgetOf(spec)
	for _, u := range e.users.byName {
		u.Accounts = slices.Clone(u.Accounts)
	}
	return e
}

// Finish stores the changes in the specification. It takes the error of the last change, if that failed.
func (e *Editor) Finish(failure error) error {
	// Having any user is what keeps unknown users from submitting, and root must not lose that right with it.
	if (len(e.spec.Users) == 0) != (len(e.users.byName) == 0) && failure == nil {
		_, failure = e.AddMember(Association{Account: Root, User: Root})
	}
	if e.partial && e.needsAll {
		return ErrPartial
	}
	if failure != nil {
		return failure
	}
	// The first account must not lock out the jobs that name none. The first user gives them one.
	if len(e.spec.Users) == 0 {
		first := len(e.spec.Accounts) == 0 && len(e.accounts.byName) > 0
		e.spec.OptionalAccounts = (e.spec.OptionalAccounts || first) && len(e.users.byName) == 0
	}
	e.spec.Accounts, e.spec.Users, e.spec.QOS = e.accounts.list(), e.users.list(), e.qos.list()
	return cmp.Or(e.checkDefaultQOS(), e.storeBudgets())
}

// checkDefaultQOS refuses a default QOS that its association cannot use.
func (e *Editor) checkDefaultQOS() error {
	if len(e.regraded) == 0 {
		return nil
	}
	part := core.ClusterSpec{QOS: e.spec.QOS, Accounts: e.spec.Accounts, Users: e.spec.Users}
	part.Normalize()
	if err := part.Validate(); err != nil {
		return err
	}
	rules := cluster.New(&part)
	for _, a := range e.regraded {
		if in := rules.Inherit(a.Account, e.membership(a)); in.DefaultQOS != "" && !slices.Contains(in.QOS, in.DefaultQOS) {
			return fmt.Errorf("%s would have no access to its default QOS: add QOS+=%s, or set another DefaultQOS", a, in.DefaultQOS)
		}
	}
	return nil
}

// String returns the association as messages name it.
func (a Association) String() string {
	if a.User == "" {
		return "account " + a.Account
	}
	return "user " + a.User + " in account " + a.Account
}

func (e *Editor) notef(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(e.Notes[max(len(e.Notes)-10, 0):], note) {
		e.Notes = append(e.Notes, note)
	}
}

// table finds records by their name or, failing that, by the same name in another case.
type table[T any] struct {
	byName map[string]*T
	folded map[string]string // names that are not in lower case, by their lower case
}

func newTable[T any](list []T, nameOf func(*T) string) table[T] {
	t := table[T]{make(map[string]*T, len(list)), map[string]string{}}
	for _, record := range list {
		name := nameOf(&record)
		if t.byName[name] = &record; strings.ToLower(name) != name {
			t.folded[strings.ToLower(name)] = name
		}
	}
	return t
}

func (t table[T]) find(name string) *T {
	lower := strings.ToLower(name)
	return cmp.Or(t.byName[name], t.byName[lower], t.byName[t.folded[lower]])
}

func (t table[T]) names() []string { return slices.Sorted(maps.Keys(t.byName)) }

func (t table[T]) list() (list []T) {
	for _, name := range t.names() {
		list = append(list, *t.byName[name])
	}
	return list
}

// newName returns the name of a new record, which Slurm stores in lower case.
func newName(kind, name string) (string, error) {
	probe := core.ClusterSpec{QOS: []core.QOS{{Name: name}}}
	if probe.Normalize(); probe.Validate() != nil {
		return "", fmt.Errorf("invalid %s name %.80q: use up to 64 letters, digits and - _ . @ /", kind, name)
	}
	return strings.ToLower(name), nil
}

func without(list []string, items ...string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool { return slices.Contains(items, item) })
}

func with(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(slices.Clone(list), item)
}
