package api

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	annsName = "Ann@ad.example.org"
	annsUID  = 7100
)

var annsSpellings = []string{annsName, "ann", "ann@ad.example.org", `AD\Ann Lee`}

// withDirectory has one user with several names, and another whose name looks like hers.
func withDirectory(t *testing.T) *fixture {
	f := newFixture(t)
	names := f.server.fakeNames()
	names.add(annsName, annsUID)
	names.add("ANN", annsUID+1)
	for _, name := range annsSpellings {
		names.byName.set(name, nameservice.User{Name: name, UID: annsUID, GID: annsUID}, nil)
	}
	return f
}

func (f *fixture) loseAnn() {
	for _, name := range annsSpellings {
		f.server.fakeNames().fail(name, annsUID, account{}, errNoSuchUser)
	}
}

func inPhysics(names ...string) (users []core.User) {
	for _, name := range names {
		users = append(users, core.User{Name: name, Accounts: []core.Membership{{Account: "physics"}}})
	}
	return users
}

func ofAnnAs(name string) jobChange { return func(s *core.JobSpec) { s.User, s.UID = name, annsUID } }

func TestUserHasOneNameByEveryRoute(t *testing.T) {
	for want, users := range map[string][]core.User{annsName: inPhysics("ANN", annsName), "ann": inPhysics("ANN", "ann")} {
		f := withDirectory(t)
		f.respecify(func(s *core.ClusterSpec) { s.Users = users })
		node := f.job(f.running(ofAnnAs(want))).BatchHost()
		same(t, "on the socket", f.server.accountOf(annsUID).name, want)
		same(t, "her namesake", f.server.userIdentity("ANN").User, "ANN")
		for _, name := range annsSpellings {
			claim := rpc.NodeCaller{Node: node, User: name, UID: annsUID}
			byRoot, byAdmin := core.JobSpec{User: name, UID: annsUID}, core.JobSpec{User: name, UID: core.DelegatedUID}
			must(t, f.server.setJobOwner(identity{SubmitsForAnyone: true}, &byRoot))
			must(t, f.server.setJobOwner(asAdmin, &byAdmin))
			got := []string{
				f.server.userIdentity(name).User, byRoot.User, byAdmin.User,
				valueOf(f.server.claimedUser(claim, cluster.LoginNode)).User,
				valueOf(f.server.claimedUser(claim, cluster.ComputeNode)).User,
			}
			sameList(t, name, got, want, want, want, want, want)
		}
	}
}

func TestAppliedNamesAreResolvedAndSurviveAnOutage(t *testing.T) {
	f := withDirectory(t)
	file := f.spec()
	file.Users, file.Rights.Operators = inPhysics("ann", "future"), []string{`AD\Ann Lee`}
	apply := func() *wire.ReplaceSpecResponse {
		_, seen := f.view().Spec()
		q := &wire.ReplaceSpecRequest{Spec: valueOf(wire.FromClusterSpec(&file)), Seen: seen, FeatureLevel: wire.FeatureLevel}
		return valueOf(ask(asAdmin, specService{f.server}.Replace, q))
	}
	apply()
	sameList(t, "the names", new(f.spec()).UserNames(), annsName, "carol", "future")

	f.server.fakeNames().byName.set("ann", nameservice.User{}, errNoSuchUser)
	same(t, "a name that is no longer hers", f.server.userIdentity("ann").Role, core.RoleUser)
	f.loseAnn()
	same(t, "unchanged in an outage", apply().GetUnchanged(), true)
	same(t, "her role then", f.server.userIdentity("ann").Role, core.RoleOperator)
}

func TestEditCannotReplaceAUserThroughAnotherSpelling(t *testing.T) {
	f := withDirectory(t)
	add := func(names ...string) ([]string, error) {
		after := core.ClusterSpec{Users: inPhysics(names...)}
		err := f.server.resolveEditedUsers(t.Context(), f.view(), &core.ClusterSpec{}, &after)
		same(t, "aliases", len(after.UserAliases), 0)
		return after.UserNames(), err
	}
	sameList(t, "a new user", valueOf(add("ann", "future")), annsName, "future")
	coded(t, "twice", errOf(add("ann", "ann@ad.example.org")), "user_spelling_exists")
	f.respecify(func(s *core.ClusterSpec) { s.Users = inPhysics(annsName) })
	coded(t, "again", errOf(add("ann")), "user_spelling_exists")
}

func TestLeaderResolvesTheNamesOfAnEarlierRelease(t *testing.T) {
	f := withDirectory(t)
	f.respecify(func(s *core.ClusterSpec) {
		s.Accounts[0].Coordinators = []string{"ann", annsName}
		s.Partitions[0].Deny.Users = []string{"ann"}
		s.Rights.Admins, s.Rights.Viewers = []string{"ann"}, []string{"ann@ad.example.org"}
		s.Rights.FeedWriters = []core.FeedWriter{{User: "ann", Feeds: []string{"*"}}}
	})
	must(t, f.server.respellUsers(t.Context(), 0))
	must(t, f.server.respellUsers(t.Context(), 1))
	same(t, "edits", len(f.proposed), 1)
	sameList(t, "the names", new(f.spec()).UserNames(), annsName, "ann@ad.example.org")
	sameList(t, "coordinators", f.spec().Accounts[0].Coordinators, annsName)
	same(t, "her role", f.server.userIdentity("ann").Role, core.RoleAdmin)
	same(t, "a viewer's token", f.server.userIdentity("ann@ad.example.org").Role, core.RoleViewer)
}

func TestFilterFindsJobsUnderEverySpelling(t *testing.T) {
	f := withDirectory(t)
	ids := []core.JobID{f.pending(ofAnnAs(annsName)), f.pending(ofAnnAs("ann"))}
	namesake := f.pending(func(s *core.JobSpec) { s.User = "ANN" })
	list := func(name string) []core.JobID {
		return idsOf(valueOf(ask(asAdmin, jobService{f.server}.List, &wire.ListJobsRequest{Users: []string{name}})).GetJobs())
	}
	for _, name := range annsSpellings {
		sameList(t, name, list(name), ids...)
	}
	sameList(t, "her namesake", list("ANN"), namesake)
}

// In an outage, a command knows only the UID of its user.
func TestCallersUIDStandsForItsName(t *testing.T) {
	f := withDirectory(t)
	own := f.pending(ofAnnAs(annsName))
	f.loseAnn()
	ann := identity{User: annsName, UID: annsUID, GID: annsUID, Role: core.RoleUser}
	uid := []string{"7100"}
	list := func(caller identity) []core.JobID {
		return idsOf(valueOf(ask(caller, jobService{f.server}.List, &wire.ListJobsRequest{Users: uid})).GetJobs())
	}
	sameList(t, "her jobs", list(ann), own)
	sameList(t, "those of another caller", list(asAdmin))
	resolved := valueOf(specService{f.server}.get(ann.context(), &wire.GetSpecRequest{ResolveUsers: uid}))
	same(t, "her name", resolved.GetUserNames()[uid[0]], annsName)
}

func TestTableUnderAnEarlierSpellingIsReplaced(t *testing.T) {
	f := withDirectory(t)
	f.activate(core.PluginAutomation, "cron", "action:requeue_finished")
	f.must(core.PutJobTable{Table: core.JobTable{User: "ann", Automation: "cron", Text: []byte("old")}})
	ann, tables := f.server.userIdentity(annsName), jobTableService{f.server}
	same(t, "read", string(valueOf(ask(ann, tables.Get, &wire.GetJobTableRequest{Automation: "cron"})).GetTable().GetText()), "old")
	valueOf(ask(ann, tables.Put, &wire.PutJobTableRequest{Table: &wire.JobTable{User: "ann", Automation: "cron", Text: []byte("new")}}))
	sameList(t, "stored", []bool{f.view().JobTable("ann", "cron") != nil, f.view().JobTable(annsName, "cron") != nil}, false, true)
}

func TestNamesOfRootStayApart(t *testing.T) {
	f := withDirectory(t)
	f.server.fakeNames().byName.set("toor", nameservice.User{Name: "toor"}, nil)
	same(t, "UID 0", f.server.userIdentity("toor").User, "toor")
}

func TestSpellingWithDataStaysTheUsersName(t *testing.T) {
	const kept = `AD\Ann Lee`
	for _, hasBlock := range []bool{false, true} {
		f := withDirectory(t)
		id := f.pending(ofAnnAs(kept))
		f.respecify(func(s *core.ClusterSpec) {
			s.Rights.Operators = []string{annsName}
			if hasBlock {
				s.Users = inPhysics(kept)
			}
		})
		for pass := range 3 {
			must(t, f.server.respellUsers(t.Context(), pass))
		}
		same(t, "edits", len(f.proposed), 1)
		same(t, "her name", f.server.accountOf(annsUID).name, kept)
		same(t, "her role", f.server.userIdentity("ann").Role, core.RoleOperator)
		f.loseAnn()
		listed := valueOf(ask(asAdmin, jobService{f.server}.List, &wire.ListJobsRequest{Users: []string{annsName}}))
		sameList(t, "her jobs in an outage", idsOf(listed.GetJobs()), id)

		f.must(core.CancelJobs{JobSelection: selecting(id), By: "root"})
		f.respecify(func(s *core.ClusterSpec) { s.Users, s.Rights.Operators = nil, nil })
		must(t, f.server.respellUsers(t.Context(), 3))
		same(t, "aliases without a use", len(f.spec().UserAliases), 0)
	}
}

func TestStatusNamesAUserWithTwoBlocks(t *testing.T) {
	f := withDirectory(t)
	f.respecify(func(s *core.ClusterSpec) { s.Users = inPhysics("ANN", annsName, "ann") })
	must(t, f.server.respellUsers(t.Context(), 0))
	warnings := strings.Join(f.server.duplicateUserWarnings(asAdmin), "\n")
	same(t, warnings, strings.HasPrefix(warnings, "duplicate users: 1, such as: ann is "+annsName), true)
	same(t, "for a user", len(f.server.duplicateUserWarnings(f.server.userIdentity("ANN"))), 0)
	f.respecify(func(s *core.ClusterSpec) { s.Users = inPhysics("ANN", annsName) })
	same(t, "after the repair", len(f.server.duplicateUserWarnings(asAdmin)), 0)
}

func TestAliasGivesANamesakeNothing(t *testing.T) {
	f := withDirectory(t)
	f.respecify(func(s *core.ClusterSpec) { s.UserAliases = map[string]string{"ANN": annsName} })
	f.loseAnn()
	sameList(t, "the name", []string{f.server.accountOf(annsUID + 1).name, f.server.userIdentity("ANN").User}, "ANN", "ANN")
}

func TestSpellingThatAnOutageHidesIsAnError(t *testing.T) {
	f := withDirectory(t)
	f.respecify(func(s *core.ClusterSpec) { s.Users = inPhysics(annsName) })
	must(t, f.server.userNames().CheckKnown([]string{"ann@elsewhere"}))
	f.loseAnn()
	must(t, f.server.userNames().CheckKnown([]string{annsName, "ANN", "future"}))
	for what, err := range map[string]error{
		"add":    f.server.resolveEditedUsers(t.Context(), f.view(), &core.ClusterSpec{}, &core.ClusterSpec{Users: inPhysics("ann")}),
		"list":   errOf(ask(asAdmin, jobService{f.server}.List, &wire.ListJobsRequest{Users: []string{"ann"}})),
		"cancel": errOf(f.server.selection(t.Context(), asAdmin, &wire.JobSelection{Filter: &wire.JobFilter{Users: []string{"ann"}}})),
	} {
		coded(t, what, err, "user_spelling_unknown")
	}
}
