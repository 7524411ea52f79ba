package api

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os/user"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

func TestCachedLookupsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache expiring[int, int]
		lookups := 0
		get := func(key int) int {
			value, _ := cache.get(key, time.Second, func() (int, error) { lookups++; return lookups, nil })
			return value
		}
		if got := [...]int{get(1), get(2), get(1)}; got != [...]int{1, 2, 1} {
			t.Errorf("within a second: %v", got)
		}
		if time.Sleep(time.Second); get(1) != 3 {
			t.Error("an expired value was used")
		}
		for key := range 2 * maxAccounts {
			get(key)
		}
		if len(cache.known) > maxAccounts {
			t.Errorf("the cache has %d entries", len(cache.known))
		}
	})
}

func TestFailedLookupsAreRepeatedAndKeepTheLastValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache expiring[int, int]
		errDown := errors.New("down")
		expect := func(when string, lookup func() (int, error), want int, wantErr error) {
			if got, err := cache.get(1, time.Minute, lookup); got != want || !errors.Is(err, wantErr) {
				t.Errorf("%s: got %d, %v, want %d, %v", when, got, err, want, wantErr)
			}
		}
		fails := func() (int, error) { return 0, errDown }
		expect("at first", fails, 0, errDown)
		time.Sleep(failureLife)
		expect("after the outage", func() (int, error) { return 7, nil }, 7, nil)
		time.Sleep(time.Minute)
		expect("in the next outage", fails, 7, errDown)
		time.Sleep(lastKnownLife)
		expect("much later", fails, 0, errDown)

		time.Sleep(failureLife)
		began := time.Now()
		expect("while it hangs", func() (int, error) { time.Sleep(3 * lookupWait); return 8, nil }, 0, errLookupSlow)
		expect("for the next caller", fails, 0, errLookupSlow)
		if waited := time.Since(began); waited != lookupWait {
			t.Errorf("two callers waited %v", waited)
		}
		time.Sleep(3 * lookupWait)
		expect("after its late answer", fails, 8, nil)
	})
}

// remember makes a cache give a result for the rest of the test.
func remember[K comparable, V any](c *expiring[K, V], key K, value V, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil {
		c.known = map[K]*cached[V]{}
	}
	waited := make(chan struct{})
	close(waited)
	c.known[key] = &cached[V]{value: value, err: err, foundAt: time.Now(), until: time.Now().Add(time.Hour), waited: waited}
}

func (a *accounts) add(name string, uid uint32) {
	remember(&a.byName, name, account{name: name, uid: uid, gid: uid}, nil)
	remember(&a.byUID, uid, account{name: name, uid: uid, gid: uid}, nil)
	remember(&a.groups, uid, []string{decimal(uid)}, nil)
}

// fail makes the lookups of a user fail. The last known account may be zero.
func (a *accounts) fail(name string, uid uint32, last account, err error) {
	remember(&a.byName, name, last, err)
	remember(&a.byUID, uid, last, err)
	remember(&a.groups, uid, nil, err)
}

var errNoSuchUser = user.UnknownUserError("alice")

func TestOwnersSeeAndCancelTheirJobsDuringAnOutage(t *testing.T) {
	credentials := newSite(t).credentials("ctl-1")
	for name, way := range map[string]func(*replica) (*connection, http.Header){
		"a login node":               func(r *replica) (*connection, http.Header) { return r.claim("login1", "alice", ownerUID) },
		"a login node in the outage": func(r *replica) (*connection, http.Header) { return r.claim("login1", "", ownerUID) },
		"a portal in the outage":     func(r *replica) (*connection, http.Header) { return r.claim("login1", "alice", noID) },
		"the socket":                 func(*replica) (*connection, http.Header) { return onSocket(ownerUID).conn, http.Header{} },
		"a certificate":              func(r *replica) (*connection, http.Header) { return r.certified(pki.User, "alice"), http.Header{} },
	} {
		for _, failure := range []error{errNoSuchUser, errLookupSlow} {
			r, job := withNodes(t, credentials, core.OthersHidden)
			r.server.accounts.fail("alice", ownerUID, account{}, failure)
			conn, header := way(r)
			for _, call := range []string{wireconnect.JobServiceGetProcedure, wireconnect.JobServiceCancelProcedure} {
				if answer := r.callWith(t, conn, header, methodOf(t, call), job); answer.Code != http.StatusOK {
					t.Errorf("%s through %s after %q: %s", call, name, failure, answer.Body)
				}
			}
			if by := r.store.View().Job(job).CancelledBy; by != "alice" {
				t.Errorf("through %s after %q: the job was cancelled by %q", name, failure, by)
			}
			for _, call := range []string{wireconnect.JobServiceSubmitProcedure, wireconnect.AccessServiceCreateTokenProcedure} {
				_, err := r.admitted(credential{conn, header}, call)
				if code := core.CodeOf(err); code != "account_unavailable" && code != "token_through_node" {
					t.Errorf("%s through %s after %q: %v", call, name, failure, err)
				}
			}
		}
	}
}

func TestJobsGiveNoAccountThatIsNotTheUsers(t *testing.T) {
	r, _ := withNodes(t, nil, "")
	for name, uid := range map[string]uint32{"was-root": 0, "was-rowel": 990, "tenant": nobodyID, "deleted": otherUID, "away": 7030} {
		job := sleepJob(uid)
		job.Spec.User = name
		r.must(core.SubmitJobs{RequestKey: name, Jobs: []core.Submission{job}})
	}
	for name, want := range map[string]uint32{"was-root": noID, "was-rowel": noID, "tenant": noID, "deleted": noID, "away": 7030} {
		if got := r.server.userIdentity(name).UID; got != want {
			t.Errorf("%s has the UID %d, want %d", name, got, want)
		}
	}
	admin := identity{Role: core.RoleAdmin}
	for name, want := range map[string]core.Code{"tenant": "", "away": "account_unavailable"} {
		if err := r.server.setDelegatedOwner(admin, &core.JobSpec{User: name}); core.CodeOf(err) != want {
			t.Errorf("an admin's job for %s: %v", name, err)
		}
	}
}

func TestLastKnownAccountSubmitsUnlessGroupsMatter(t *testing.T) {
	r, _ := withNodes(t, newSite(t).credentials("ctl-1"), "")
	r.server.accounts.fail("bob", otherUID, account{name: "bob", uid: otherUID, gid: otherUID}, errNoSuchUser)
	id := r.server.userIdentity("bob")
	job := core.JobSpec{GID: otherUID}
	if err := errors.Join(r.server.authorize(wireconnect.JobServiceSubmitProcedure, id), r.server.setJobOwner(id, &job),
		r.server.checkGroups(r.store.View(), &job)); err != nil || job.UID != otherUID {
		t.Errorf("the job has the UID %d: %v", job.UID, err)
	}
	if err := r.server.setJobOwner(id, &core.JobSpec{GID: 500}); core.KindOf(err) != core.Unavailable {
		t.Errorf("with another group: %v", err)
	}
	_, seen := r.store.View().Spec()
	r.must(core.ReplaceSpec{By: "root", Seen: seen, Spec: core.ClusterSpec{
		Partitions: []core.Partition{{Name: core.DefaultPartition, Default: true, Deny: core.Access{Groups: []string{"guests"}}}},
	}})
	if err := r.server.checkGroups(r.store.View(), &job); core.KindOf(err) != core.Unavailable {
		t.Errorf("with a partition that denies a group: %v", err)
	}
}

func TestPendingJobsKeepTheirGroupsDuringAnOutage(t *testing.T) {
	for _, tc := range []struct {
		userErr, groupErr error
		want              string
	}{{errNoSuchUser, nil, "lab"}, {nil, user.UnknownGroupError("lab"), "lab"}, {nil, nil, ""}} {
		r := alone(t, false)
		r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{
			Partitions: []core.Partition{{Name: core.DefaultPartition, Default: true, Allow: core.Access{Groups: []string{"lab"}}}},
		}})
		job := sleepJob(ownerUID)
		job.Spec.Terms = &core.Terms{Groups: "lab"}
		id := r.must(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{job}}).(core.Submitted).Jobs[0]
		remember(&r.server.accounts.groups, ownerUID, nil, tc.userErr)
		remember(&r.server.accounts.gids, "lab", "500", tc.groupErr)
		err := r.server.updateGroups(t.Context(), r.store.View())
		if got := r.store.View().Job(id).Spec.On().Groups; got != tc.want || err != nil {
			t.Errorf("%s: the job has the groups %q: %v", fmt.Sprint(tc), got, err)
		}
	}
}

func TestAccountFromJobsCountsOnlyWhileItsUIDIsTheUsers(t *testing.T) {
	f := newFixture(t)
	f.pending()
	f.pending(func(s *core.JobSpec) { s.User, s.UID = "7050", 7050 })
	f.pending(func(s *core.JobSpec) { s.User, s.UID = "tenant", nobodyID })
	remember(&f.server.accounts.byName, "alice", account{}, errNoSuchUser)
	same(t, "the UID still has that name", f.server.accountNamed("alice").uid, ownerUID)
	f.server.accounts.fail("7050", 7050, account{}, fs.ErrNotExist)
	same(t, "a job named after its UID", f.server.accountOf(7050), account{name: "7050", uid: 7050, gid: noID})
	f.server.accounts.fail("tenant", nobodyID, account{}, errNoSuchUser)
	same(t, "a job that ran as nobody", f.server.accountNamed("tenant").uid, noID)
}

func TestLastKnownValueServesForExactlyAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache expiring[int, int]
		valueOf(cache.get(1, time.Second, func() (int, error) { return 7, nil }))
		time.Sleep(lastKnownLife)
		got, _ := cache.get(1, time.Second, func() (int, error) { return 0, errInjected })
		same(t, "the value", got, 7)
	})
}
