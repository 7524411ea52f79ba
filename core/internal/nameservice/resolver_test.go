package nameservice

import (
	"errors"
	"os/user"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestAccountsKeepTheirFields(t *testing.T) {
	found, err := toUser(&user.User{Username: "ann", Name: "Ann Other", HomeDir: "/home/ann", Uid: "1001", Gid: "-2"}, nil)
	want := User{Name: "ann", FullName: "Ann Other", Home: "/home/ann", UID: 1001, GID: 4_294_967_294}
	if found != want || err != nil {
		t.Errorf("got %+v, %v", found, err)
	}
	if group, err := toGroup(&user.Group{Name: "lab", Gid: "500"}, nil); group != (Group{Name: "lab", GID: 500}) || err != nil {
		t.Errorf("got %+v, %v", group, err)
	}

	_, badUser := toUser(&user.User{Uid: "S-1-5", Gid: "0"}, nil)
	_, badGroup := toGroup(&user.Group{Gid: ""}, nil)
	if !errors.Is(badUser, strconv.ErrSyntax) || !errors.Is(badGroup, strconv.ErrSyntax) {
		t.Errorf("invalid IDs give %v and %v", badUser, badGroup)
	}
}

func TestConfirmAsksForTheGivenUser(t *testing.T) {
	names := New(time.Minute)
	if root, unused := names.Confirm(0), names.Confirm(2_000_000_001); root != nil || !IsNotFound(unused) {
		t.Errorf("root gives %v, and an unused UID %v", root, unused)
	}
}

func TestMembershipsExpireSoonerThanAccounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := New(time.Minute)
		group := names.GroupName(0)
		_, _ = names.User("root")
		_, _ = names.UserByID(0)
		_, _ = names.Group(group)
		_, _ = names.GroupIDs(0)
		for kind, c := range map[string]struct {
			until time.Time
			life  time.Duration
		}{
			userSubject:       {until: names.usersByName.entries["root"].until, life: accountLife},
			uidSubject:        {until: names.usersByID.entries[0].until, life: accountLife},
			gidSubject:        {until: names.groupsByID.entries[0].until, life: accountLife},
			groupSubject:      {until: names.groupsByName.entries[group].until, life: membershipLife},
			membershipSubject: {until: names.memberships.entries[0].until, life: membershipLife},
		} {
			if life := time.Until(c.until); life != c.life {
				t.Errorf("the answer for %q lives for %v", kind, life)
			}
		}
	})
}
