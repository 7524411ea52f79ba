package owner

import (
	"errors"
	"os/user"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// passwd is a name service. The first entry with a UID is its holder.
type passwd []nameservice.User

func (p passwd) User(name string) (nameservice.User, error) {
	for _, account := range p {
		if account.Name == name {
			return account, nil
		}
	}
	return nameservice.User{}, user.UnknownUserError(name)
}

func (p passwd) UserByID(uid uint32) (nameservice.User, error) {
	for _, account := range p {
		if account.UID == uid {
			return account, nil
		}
	}
	return nameservice.User{}, user.UnknownUserIdError(uid)
}

func TestCheckFindsOnlyAccountsThatContradictAJob(t *testing.T) {
	ann, bob := nameservice.User{Name: "ann", UID: 1001}, nameservice.User{Name: "bob", UID: 1001}
	newAnn := nameservice.User{Name: "ann", UID: 1002}
	for name, c := range map[string]struct {
		job      nameservice.User
		accounts passwd
		aliases  Aliases
		want     string
	}{
		"unchanged":               {job: ann, accounts: passwd{ann}},
		"no entry":                {job: ann},
		"another spelling":        {job: ann, accounts: passwd{{Name: "Ann@ad.test", UID: 1001}, newAnn}},
		"a second name":           {job: ann, accounts: passwd{bob, ann}},
		"an alias of the old":     {job: ann, accounts: passwd{bob}, aliases: Aliases{"ann": "bob"}},
		"an alias of the new":     {job: ann, accounts: passwd{bob}, aliases: Aliases{"Bob@ad.test": "ann"}},
		"no name at submission":   {job: nameservice.User{Name: "1001", UID: 1001}, accounts: passwd{bob}},
		"a tenant without UID":    {job: nameservice.User{Name: "ann", UID: core.NobodyUID}, accounts: passwd{ann}},
		"a reused UID":            {job: ann, accounts: passwd{bob}, want: "UID 1001 is now bob, not ann"},
		"the alias of a third":    {job: ann, accounts: passwd{bob}, aliases: Aliases{"ann": "cy"}, want: "is now bob"},
		"a reused name":           {job: ann, accounts: passwd{newAnn}, want: "user ann now has UID 1002, not 1001"},
		"both, by different ones": {job: ann, accounts: passwd{bob, newAnn}, want: "is now bob"},
	} {
		err := Check(&core.JobSpec{User: c.job.Name, UID: c.job.UID}, c.aliases, c.accounts)
		if changed := errors.As(err, new(*ChangedError)); changed != (c.want != "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// hangingNames answers only for UIDs.
type hangingNames struct{ passwd }

func (hangingNames) User(string) (nameservice.User, error) {
	return nameservice.User{}, nameservice.ErrNoAnswer
}

func TestFailedLookupDecidesNothing(t *testing.T) {
	err := Check(&core.JobSpec{User: "ann", UID: 1001}, nil, hangingNames{passwd{{Name: "bob", UID: 1001}}})
	if !errors.Is(err, nameservice.ErrNoAnswer) {
		t.Errorf("got %v", err)
	}
}

func TestEntriesOfTablesRecur(t *testing.T) {
	var entry core.JobSpec
	(&core.JobTable{Automation: "scrontab"}).MarkEntry(&entry, 3)
	if !Recurs(&entry) || Recurs(&core.JobSpec{Requeue: true}) {
		t.Error("the entry does not recur, or another job does")
	}
}
