package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestScopeForSharedCPUsHasOnlyTheJobsThatMayShare(t *testing.T) {
	willing := terms(core.Terms{Oversubscribe: true})
	for name, test := range map[string]struct {
		rule  core.Oversubscribe
		edits []sitetest.Edit
		want  bool
	}{
		"no rule":             {edits: []sitetest.Edit{willing}},
		"it asks to":          {rule: core.Oversubscribe{Jobs: 2}, edits: []sitetest.Edit{willing}, want: true},
		"it does not ask":     {rule: core.Oversubscribe{Jobs: 2}},
		"it is forced to":     {rule: core.Oversubscribe{Jobs: 2, Force: true}, want: true},
		"it needs idle nodes": {rule: core.Oversubscribe{Jobs: 2, Force: true}, edits: []sitetest.Edit{exclusive}},
	} {
		s := newSite(t, 1)
		s.Partitions(core.Partition{Name: "main", Jobs: core.JobRules{Oversubscribe: test.rule}})
		s.given.Sharing = inventory.Sharing{Partition: "main", JobsPerCPU: 2}
		scope := s.scope()
		sitetest.Equal(t, name, scope.Has(new(sitetest.Submission(test.edits...).Spec)), test.want)
	}
}

func TestQueueIgnoresANewJobOfAnotherPolicy(t *testing.T) {
	s := apart(t, 4, 4)
	s.given.Partitions = []string{"main"}
	s.Submit()
	s.update()
	s.Submit(sitetest.In("other"))
	s.offers("1@n1")
}
