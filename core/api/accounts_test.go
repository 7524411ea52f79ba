package api

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os/user"
	"slices"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// fakeNames is the machine's name service, with the answers that a test has set in place of its own.
type fakeNames struct {
	system      *nameservice.Resolver
	byName      answers[string, nameservice.User]
	byUID       answers[uint32, nameservice.User]
	gids        answers[string, nameservice.Group]
	groupNames  answers[uint32, nameservice.Group]
	groups      answers[uint32, []uint32]
	vanished    error    // for every user
	vanishedIDs []uint32 // likewise
}

func newFakeNames() *fakeNames { return &fakeNames{system: nameservice.New(nameservice.Wait)} }

func (s *Server) fakeNames() *fakeNames { return s.config.Names.(*fakeNames) }

type answers[K comparable, V any] struct{ byKey sync.Map }

// set makes the name service give a result for the rest of the test. With an error, value is the last known one.
func (a *answers[K, V]) set(key K, value V, err error) {
	a.byKey.Store(key, func() (V, error) { return value, err })
}

func (a *answers[K, V]) get(key K, otherwise func(K) (V, error)) (V, error) {
	if answer, isSet := a.byKey.Load(key); isSet {
		return answer.(func() (V, error))()
	}
	return otherwise(key)
}

func (n *fakeNames) User(name string) (nameservice.User, error) {
	return n.byName.get(name, n.system.User)
}

func (n *fakeNames) UserByID(uid uint32) (nameservice.User, error) {
	return n.byUID.get(uid, n.system.UserByID)
}

func (n *fakeNames) Group(name string) (nameservice.Group, error) {
	return n.gids.get(name, n.system.Group)
}

func (n *fakeNames) GroupByID(gid uint32) (nameservice.Group, error) {
	return n.groupNames.get(gid, n.system.GroupByID)
}

func (n *fakeNames) VanishedGroup(uint32) error { return n.vanished }

func (n *fakeNames) KnownGroupIDs(uid uint32) []uint32 {
	listed, _ := n.GroupIDs(uid)
	return slices.Concat(listed, n.vanishedIDs)
}

func (n *fakeNames) GroupIDs(uid uint32) ([]uint32, error) {
	return n.groups.get(uid, n.system.GroupIDs)
}

func (a account) user() nameservice.User {
	return nameservice.User{Name: a.name, UID: a.uid, GID: a.gid}
}

func labGroup(gid uint32) nameservice.Group { return nameservice.Group{Name: "lab", GID: gid} }

func (n *fakeNames) add(name string, uid uint32) {
	n.fail(name, uid, account{name: name, uid: uid, gid: uid}, nil)
	n.groups.set(uid, []uint32{uid}, nil)
}

// fail makes the lookups of a user fail. The last known account may be zero.
func (n *fakeNames) fail(name string, uid uint32, last account, err error) {
	n.byName.set(name, last.user(), err)
	n.byUID.set(uid, last.user(), err)
	n.groups.set(uid, nil, err)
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
		for _, failure := range []error{errNoSuchUser, nameservice.ErrNoAnswer} {
			r, job := withNodes(t, credentials, core.OthersHidden)
			r.server.fakeNames().fail("alice", ownerUID, account{}, failure)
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

func TestAdminsOnTheSocketGetNoFinalRefusalWhileLookupsHang(t *testing.T) {
	r, _ := withNodes(t, nil, "")
	r.server.self = 990
	for uid, want := range map[uint32]core.Code{0: "", 990: "account_unavailable"} {
		r.server.fakeNames().fail("", uid, account{}, nameservice.ErrNoAnswer)
		id := r.server.localIdentity(onSocket(uid).conn)
		if err := r.server.authorize(wireconnect.JobServiceSubmitProcedure, id); core.CodeOf(err) != want || (err == nil && id.User != "root") {
			t.Errorf("UID %d submits as %q: %v", uid, id.User, err)
		}
		if err := r.server.authorize(wireconnect.SpecServiceReplaceProcedure, id); err != nil {
			t.Errorf("UID %d is no admin: %v", uid, err)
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
	r.server.fakeNames().fail("bob", otherUID, account{name: "bob", uid: otherUID, gid: otherUID}, errNoSuchUser)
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
		r.server.fakeNames().groups.set(ownerUID, nil, tc.userErr)
		r.server.fakeNames().gids.set("lab", labGroup(500), tc.groupErr)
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
	f.server.fakeNames().byName.set("alice", account{}.user(), errNoSuchUser)
	same(t, "the UID still has that name", f.server.accountNamed("alice").uid, ownerUID)
	f.server.fakeNames().fail("7050", 7050, account{}, fs.ErrNotExist)
	same(t, "a job named after its UID", f.server.accountOf(7050), account{name: "7050", uid: 7050, gid: noID})
	f.server.fakeNames().fail("tenant", nobodyID, account{}, errNoSuchUser)
	same(t, "a job that ran as nobody", f.server.accountNamed("tenant").uid, noID)
}

func TestSubmissionWaitsForAVanishedGroupThatARuleReads(t *testing.T) {
	f := newFixture(t)
	id := f.pending()
	job := f.store.View().Job(id).Spec
	f.server.fakeNames().vanished = errNoSuchUser
	if err := f.server.checkGroups(f.store.View(), job); err != nil {
		t.Errorf("without a rule: %v", err)
	}
	f.config.Plugins = readingGroups{}
	coded(t, "with a rule", f.server.checkGroups(f.store.View(), job), "account_unavailable")
}
