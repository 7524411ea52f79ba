package api

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// get returns the cluster's specification.
func (s specService) get(ctx context.Context, q *wire.GetSpecRequest) (*wire.GetSpecResponse, error) {
	view := s.server.config.View()
	spec, index := view.Spec()
	answer := &wire.GetSpecResponse{
		Index: index, ChangedAtLevel: view.Level(), // with it, the export of 0.7.0 marks its end
		AppliedAt: view.SpecAppliedAt(),
		UserNames: s.server.resolveUsers(ctx, q.GetResolveUsers()),
	}
	if q.GetWithAliases() {
		answer.UserAliases = spec.UserAliases
	}
	if q.GetOnlyUsers() {
		spec.UserAliases = nil // there may be one for each user
		resolved := maps.Values(s.server.userNames().Changed(ctx, q.GetUsers()))
		spec.Users = usersNamed(spec.Users, slices.AppendSeq(q.GetUsers(), resolved))
	}
	if q.GetOnlyAccounts() {
		spec.Accounts = view.Rules().AccountsFor(spec.Users, q.GetAccounts()...)
	}
	if q.GetOnlySlurm() {
		spec = core.ClusterSpec{Slurm: spec.Slurm, Options: spec.Options}
	}
	if q.GetWithEdited() {
		for block := range view.EditedBlocks() {
			answer.Edited = append(answer.Edited, wire.FromEditedBlock(block))
		}
		if q.GetFeatureLevel() < wire.FeatureLevel && !view.WasNonStrict() { // or rowel apply of 0.7.0 offers to remove the key that it was shown
			answer.Edited = append(answer.Edited, wire.FromEditedBlock(core.EditedBlock{Kind: core.BlockSlurm}))
		}
	}
	spec, err := wire.SpecForClient(spec, q.GetFeatureLevel())
	if err == nil {
		spec.Slurm.Strict = spec.Slurm.Strict && !view.WasNonStrict()
		answer.Spec, err = wire.FromClusterSpec(&spec)
	}
	return answer, err
}

// usersNamed returns the users with some names in any case. It adds the first, because having any changes who may submit.
func usersNamed(all []core.User, names []string) (users []core.User) {
	wanted := map[string]bool{}
	for _, name := range names {
		wanted[strings.ToLower(name)] = true
	}
	for i := 0; i < len(all) && (i == 0 || len(names) > 0); i++ {
		if i == 0 || wanted[strings.ToLower(all[i].Name)] {
			users = append(users, all[i])
		}
	}
	return users
}

// replace gives the cluster another specification.
func (s specService) replace(ctx context.Context, id identity, q *wire.ReplaceSpecRequest) (*wire.ReplaceSpecResponse, error) {
	spec, err := wire.ToClusterSpec(q.GetSpec())
	if err != nil {
		return nil, err
	}
	if err := s.server.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	view := s.server.config.View()
	current, _ := view.Spec()
	if spec, err = wire.SpecFromClient(spec, current, q.GetFeatureLevel()); err != nil {
		return nil, err
	}
	spec.RenameUsers(s.server.userNames().Changed(ctx, spec.UserNames()))
	spec.InheritUserAliases(current.UserAliases)
	command := core.ReplaceSpec{Spec: spec, Seen: q.GetSeen(), By: id.User, Bills: true}
	if err := view.CheckCost(command); err != nil {
		return nil, err
	}
	result := view.Try(command)
	if err, refused := result.(error); refused {
		return nil, err
	}
	if !result.(core.SpecReplaced).Unchanged {
		if _, err := wire.EncodeCommandFor(command, view.Level()); err != nil { // so that a dry run reports it too
			return nil, err
		}
		if err := s.server.preparePlugins(ctx, view, &spec); err != nil {
			return nil, err
		}
		if !q.GetDryRun() {
			if result, err = s.server.config.Replica.Propose(ctx, command); err != nil {
				return nil, err
			}
		}
	}
	replaced := result.(core.SpecReplaced)
	return &wire.ReplaceSpecResponse{Index: replaced.Index, Unchanged: replaced.Unchanged}, nil
}

// preparePlugins loads and tries what a specification puts to work, as an activation does:
// a plugin that does not work never replaces one that does.
func (s *Server) preparePlugins(ctx context.Context, view *state.View, spec *core.ClusterSpec) error {
	prepare := func(partition string, uses []core.PluginUse) error {
		if _, err := view.Rules().Partition(partition); err != nil {
			partition = "" // there will be one: what is tried is the same
		}
		for _, use := range uses {
			if _, err := s.config.Plugins.PrepareFor(ctx, use.Command(partition), spec); err != nil {
				return err
			}
		}
		return nil
	}
	if err := prepare("", spec.Plugins); err != nil {
		return err
	}
	for i := range spec.Partitions {
		if err := prepare(spec.Partitions[i].Name, spec.Partitions[i].Plugins); err != nil {
			return err
		}
	}
	return nil
}

// limits says what is taken of each limit.
func (s specService) limits(ctx context.Context, q *wire.LimitsRequest) (*wire.LimitsResponse, error) {
	answer, access := &wire.LimitsResponse{}, s.server.jobAccessOf(ctx)
	if q.GetAllowances() {
		answer.Allowances = accountAllowances(s.server.config.View())
		return answer, nil
	}
	if q.GetSpent() {
		answer.Spent = spentTime(s.server.config.View(), access, time.Now())
		return answer, nil
	}
	for _, l := range s.server.config.View().LimitsAt(time.Now()) {
		account := ""
		if l.Scope == cluster.OfAccount || l.Scope == cluster.OfMember {
			account, _, _ = strings.Cut(l.Name, ":") // see core.Membership.Label
		} else if l.Scope == cluster.OfAccountInQOS {
			_, account, _ = strings.Cut(l.Name, ":")
		}
		if !access.seesUsage(l.User, account) {
			continue
		}
		answer.Limits = append(answer.Limits, &wire.LimitUsage{
			Scope: string(l.Scope), Name: l.Name, User: l.User, Measure: string(l.Measure), Gres: l.Gres, Used: l.Used, Most: l.Most,
		})
	}
	answer.Limits = append(answer.Limits, budgetLimits(s.server.config.View(), access, time.Now())...)
	slices.SortStableFunc(answer.Limits, func(a, b *wire.LimitUsage) int {
		return cmp.Or(cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Name, b.Name), cmp.Compare(a.User, b.User))
	})
	return answer, nil
}
