package api

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func member(user, account string) core.User {
	return core.User{Name: user, Accounts: []core.Membership{{Account: account}}}
}

func delegatedSpec() core.ClusterSpec {
	spec := core.ClusterSpec{
		QOS: []core.QOS{{Name: "high"}, {Name: "low"}},
		Accounts: []core.Account{
			{Name: "lab", Coordinators: []string{"coordinator"}, QOS: []string{"low"}, Limits: core.Limits{Max: core.Bounds{Jobs: new(uint32(5))}}},
			{Name: "other"},
			{Name: "sub", Parent: "lab"},
		},
		Users: []core.User{member("ann", "sub"), member("bob", "other"), {Name: "user", Accounts: []core.Membership{{Account: "other"}, {Account: "lab"}}}},
	}
	spec.Normalize()
	return spec
}

func TestWhoMayEditWhat(t *testing.T) {
	r := newReplica(t, "ctl-1", state.New(), &sync.Mutex{}, true)
	r.must(core.ReplaceSpec{Spec: delegatedSpec(), By: "root"})
	type spec = *core.ClusterSpec
	for name, c := range map[string]struct {
		least  string
		change func(spec)
	}{
		"own default account":  {"user", func(s spec) { slices.Reverse(s.Users[2].Accounts) }},
		"own shares":           {"coordinator", func(s spec) { s.Users[2].Accounts[1].Shares = 9 }},
		"add a member":         {"coordinator", func(s spec) { s.Users = append(s.Users, member("zed", "sub")) }},
		"remove a member":      {"coordinator", func(s spec) { s.Users = s.Users[1:] }},
		"add a sub-account":    {"coordinator", func(s spec) { s.Accounts = append(s.Accounts, core.Account{Name: "z", Parent: "sub"}) }},
		"lower a maximum":      {"coordinator", func(s spec) { s.Users[0].Accounts[0].Limits.Max.Jobs = new(uint32(4)) }},
		"raise a maximum":      {"operator", func(s spec) { s.Users[0].Accounts[0].Limits.Max.Jobs = new(uint32(6)) }},
		"grant a QOS":          {"operator", func(s spec) { s.Accounts[2].QOS = []string{"+high"} }},
		"coordinated account":  {"operator", func(s spec) { s.Accounts[0].Shares = 9 }},
		"move an account out":  {"operator", func(s spec) { s.Accounts[2].Parent = "" }},
		"move an account in":   {"operator", func(s spec) { s.Accounts[1].Parent = "lab" }},
		"coordinate another":   {"operator", func(s spec) { s.Accounts[1].Coordinators = []string{"coordinator"} }},
		"member of another":    {"operator", func(s spec) { s.Users[1] = member("bob", "lab") }},
		"add a reservation":    {"operator", func(s spec) { s.Reservations = []core.Reservation{{Name: "r"}} }},
		"change a QOS":         {"admin", func(s spec) { s.QOS[0].Priority = 9 }},
		"change a partition":   {"admin", func(s spec) { s.Partitions[0].Tier = 9 }},
		"change a user's role": {"admin", func(s spec) { s.Rights.Admins = []string{"operator"} }},
	} {
		before, after := delegatedSpec(), delegatedSpec()
		c.change(&after)
		for user, role := range map[string]core.Role{
			"user": core.RoleUser, "coordinator": core.RoleUser, "operator": core.RoleOperator, "admin": core.RoleAdmin,
		} {
			var id identity
			id.User, id.Role = user, role
			err := mayEdit(id, r.server.config.View(), core.EditSpec{SpecEdit: before.EditTo(&after)})
			allowed := user == c.least || user == "admin" || user == "operator" && c.least != "admin"
			if (err == nil) != allowed || err != nil && core.KindOf(err) != core.Denied {
				t.Errorf("%s by %s: %v", name, user, err)
			}
		}
	}
}

func TestConcurrentEditsAreAllKeptAndAudited(t *testing.T) {
	r := alone(t, true)
	r.must(core.ReplaceSpec{Spec: delegatedSpec(), By: "root"})
	var editors sync.WaitGroup
	for i := range 8 {
		to := r.local()
		editors.Go(func() {
			if _, err := to.EditSpec(t.Context(), client.SpecFilter{OnlyUsers: true, Users: []string{"BOB"}}, func(s *core.ClusterSpec) error {
				if len(s.Users) != 2 {
					return fmt.Errorf("the filter passes %v", s.Users)
				}
				s.Users[1].Accounts[0].Shares++
				s.Users = append(s.Users, member(fmt.Sprint("z", i), "lab"))
				return nil
			}); err != nil {
				t.Error(err)
			}
		})
	}
	editors.Wait()
	view := r.server.config.View()
	events := view.AuditEvents(99, func(e *core.AuditEvent) bool { return e.Target == "user bob, user z3" && e.Refused == "" })
	if users := view.Rules().Spec().Users; len(users) != 11 || users[1].Accounts[0].Shares != 8 || len(events) != 1 {
		t.Errorf("users %v, events %v", users, events)
	}
}

func (f *fixture) editRequest(change func(*core.ClusterSpec)) *wire.EditSpecRequest {
	before, after := f.spec(), with(f.spec(), change)
	_, seen := f.view().Spec()
	return &wire.EditSpecRequest{Edit: valueOf(wire.FromSpecEdit(new(before.EditTo(&after)))), Seen: seen, FeatureLevel: wire.FeatureLevel}
}

func (f *fixture) edit(caller identity, change func(*core.ClusterSpec)) (*wire.EditSpecResponse, error) {
	return ask(caller, specEditService{f.server}.Edit, f.editRequest(change))
}

func TestEditIsProposedOnlyIfCurrentValidAndPermitted(t *testing.T) {
	f := newFixture(t)
	s, shares := specEditService{f.server}, func(s *core.ClusterSpec) { s.Accounts[0].Shares++ }
	outdated, unlisted := f.editRequest(shares), f.editRequest(shares)
	outdated.Seen++
	unlisted.Edit.Keys = nil
	same(t, "planned on another version", valueOf(ask(asAdmin, s.Edit, outdated)).Outdated, true)
	coded(t, "a block without its key", errOf(ask(asAdmin, s.Edit, unlisted)), "edit_order_invalid")
	ofKind(t, "malformed blocks", errOf(ask(asAdmin, s.Edit, &wire.EditSpecRequest{Edit: &wire.SpecEdit{Blocks: []byte("{")}})),
		core.Invalid)
	coded(t, "no change", errOf(f.edit(asAdmin, func(*core.ClusterSpec) {})), "")
	coded(t, "by a user", errOf(f.edit(asAlice, shares)), "edit_denied")
	same(t, "commands", len(f.proposed), 0)
	conflict := core.Refuse(core.Conflict, injected)
	f.refuse = func(core.Command) error { return conflict }
	coded(t, "a conflict of another kind", errOf(f.edit(asAdmin, shares)), injected)
	f.refuse = func(core.Command) error { f.respecify(shares); return conflict }
	same(t, "overtaken by another edit", valueOf(f.edit(asAdmin, shares)).Outdated, true)
	ofKind(t, "an invalid usage", errOf(ask(asAdmin, s.ResetUsage, &wire.ResetUsageRequest{Seconds: "="})), core.Invalid)
	same(t, "notes of a reload without a file", valueOf(ask(asAdmin, s.Reload, &wire.ReloadRequest{})).Notes,
		[]string{"the controller has no configuration file to reload", noSlurmConf})
}

func TestOnlyTheFirstAndTheLastUserAreNoted(t *testing.T) {
	f := newFixture(t)
	add := func(name string) func(*core.ClusterSpec) {
		return func(s *core.ClusterSpec) { s.Users = append(s.Users, member(name, "physics")) }
	}
	remove := func(s *core.ClusterSpec) { s.Users = s.Users[1:] }
	for i, c := range []struct {
		change func(*core.ClusterSpec)
		notes  int
	}{
		{func(s *core.ClusterSpec) { s.Accounts[0].Shares++ }, 0},
		{add("alice"), 1},
		{func(s *core.ClusterSpec) { s.Users[0].Accounts[0].Shares++ }, 0},
		{add("bob"), 0},
		{remove, 0},
		{remove, 1},
	} {
		same(t, fmt.Sprint("edit ", i), len(valueOf(f.edit(asAdmin, c.change)).Notes), c.notes)
	}
}

func TestEditTakesNothingThatAnUnfinishedJobUses(t *testing.T) {
	type spec = *core.ClusterSpec
	give := func(s spec) { s.Reservations[0].Users = []string{"bob"} }
	for name, c := range map[string]struct {
		started bool
		first   func(spec) // a change that is made without the check
		change  func(spec)
		want    core.Code
	}{
		"its membership":         {false, nil, func(s spec) { s.Users = s.Users[1:] }, "association_in_use"},
		"shares of it":           {true, nil, func(s spec) { s.Users[0].Accounts[0].Shares++ }, ""},
		"another user":           {true, nil, func(s spec) { s.Users = s.Users[:1] }, ""},
		"its reservation":        {false, nil, func(s spec) { s.Reservations = s.Reservations[1:] }, "reservation_in_use"},
		"another reservation":    {false, nil, func(s spec) { s.Reservations = s.Reservations[:1] }, ""},
		"a longer reservation":   {false, nil, func(s spec) { s.Reservations[0].End = s.Reservations[0].End.Add(time.Hour) }, ""},
		"its access":             {false, nil, give, "reservation_access_in_use"},
		"once it runs":           {true, nil, give, ""},
		"for a group it may own": {false, nil, func(s spec) { give(s); s.Reservations[0].Groups = []string{"lab"} }, ""},
		"access that it lacks":   {false, give, func(s spec) { s.Reservations[0].End = s.Reservations[0].End.Add(time.Hour) }, ""},
	} {
		f, now := newFixture(t), time.Now().UTC().Truncate(time.Second)
		f.respecify(func(s spec) {
			s.Users = []core.User{member("alice", "physics"), member("bob", "physics")}
			for i, name := range []string{"a", "b"} {
				s.Reservations = append(s.Reservations, core.Reservation{
					Name: name, Nodes: fmt.Sprint("n", i+1), Start: now, End: now.Add(time.Hour), Users: []string{"alice"},
				})
			}
		})
		id := f.pending(withTerms(core.Terms{Reservation: "a"}), func(s *core.JobSpec) { s.TimeLimit = time.Minute })
		if c.started {
			f.start(id)
		}
		if c.first != nil {
			f.respecify(c.first)
		}
		coded(t, name, errOf(f.edit(asAdmin, c.change)), c.want)
	}
}
