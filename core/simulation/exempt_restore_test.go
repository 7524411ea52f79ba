package simulation

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

func exemptionsOf(t *testing.T, w *Workload, baseline string) *exemptions {
	t.Helper()
	site := siteOf(t, baseline)
	return newExemptions(w, &site, cluster.New(site.Spec))
}

func TestRestoreAddsWhatBothSidesLack(t *testing.T) {
	const (
		lab, guests = "account \"lab\" {}\n", "account \"guests\" {}\n"
		normal      = "qos \"normal\" {}\n"
		long        = "qos \"long\" {}\n"
	)
	user := func(name string, memberships ...string) string { return block(`user "`+name+`"`, memberships...) }
	ann, optional := user("ann", lab), "slurm { optional_associations = true }\n"
	normalLab := block(`account "lab"`, `qos = ["normal"]`)
	bobs := testJob{user: "bob", account: "guests"}
	for name, c := range map[string]struct {
		job      testJob
		baseline string
		side     string // empty: the baseline
		want     string // empty: the side
	}{
		"partition": {
			job:  testJob{partition: "old", nodes: "n[2-3]"},
			want: `partition "old" { nodes = "n2" }`,
		},
		"partition of the side": {job: testJob{partition: "old"}, side: `partition "old" { state = "down" }`},
		"invalid names": {
			job:      testJob{partition: "a b", qos: "a b", account: "a b"},
			baseline: normal + lab + ann,
		},
		"closed partition": {baseline: mainPartition(`state = "down"`), want: mainPartition()},
		"closed, and then removed": {
			job:      testJob{partition: "old"},
			baseline: `partition "old" { state = "down" }`,
			side:     lab,
		},
		"QOS":                  {job: testJob{qos: "long"}, baseline: normal, want: normal + long},
		"QOS of the side":      {job: testJob{qos: "long"}, baseline: normal, side: long},
		"baseline without QOS": {job: testJob{qos: "long"}, side: normal},
		"side without QOS":     {job: testJob{qos: "long"}, baseline: normal, side: mainPartition()},
		"account":              {job: bobs, baseline: lab, want: lab + guests},
		"account below the root": {
			job:      bobs,
			baseline: `account "root" {}`,
			want:     `account "guests" { parent = "root" }` + "\n" + `account "root" {}`,
		},
		"account of the side":     {job: bobs, baseline: lab, side: `account "guests" { shares = 2 }`},
		"account that is removed": {job: bobs, baseline: lab + guests, side: lab},
		"side without accounts":   {job: bobs, baseline: lab + ann, side: mainPartition()},
		"optional associations":   {job: bobs, baseline: optional + lab + ann},
		"user":                    {job: bobs, baseline: lab + ann, want: lab + guests + ann + user("bob", guests)},
		"invalid user":            {job: testJob{user: "a,b", account: "lab"}, baseline: lab + ann},
		"user of the side":        {job: bobs, baseline: lab + ann, side: guests + user("bob", guests)},
		"baseline without users":  {job: bobs, baseline: lab + guests, side: lab + guests + ann},
		"side without users":      {job: bobs, baseline: lab + guests + ann, side: lab + guests},
		"membership": {
			job:      testJob{account: "guests"},
			baseline: lab + ann,
			want:     lab + guests + user("ann", lab, guests),
		},
		"QOS that the side allows": {
			job:      testJob{account: "lab", qos: "long"},
			baseline: normal + long + normalLab,
			side:     normal + long + lab,
		},
		"QOS of an account": {
			job:      testJob{account: "lab", qos: "long"},
			baseline: normal + long + normalLab,
			want:     normal + long + `account "lab" { qos = ["normal", "long"] }`,
		},
		"QOS of a new user": {
			job:      testJob{user: "bob", account: "lab", qos: "long"},
			baseline: normal + long + ann + normalLab,
			want:     normal + long + ann + normalLab + user("bob", `account "lab" { qos = ["+long"] }`),
		},
	} {
		t.Run(name, func(t *testing.T) {
			if c.side == "" {
				c.side = c.baseline
			}
			if c.want == "" {
				c.want = c.side
			}
			side := specOf(t, c.side)
			got := exemptionsOf(t, workloadOf(c.job, c.job), c.baseline).restore(*side)
			expect(t, "the given specification", side, specOf(t, c.side))
			got.Normalize()
			expect(t, "the restored one", &got, specOf(t, c.want), equateEmpty)
		})
	}
}

func TestMembershipOfAPartitionPrecedesTheGeneralOne(t *testing.T) {
	e := newSpecEditor(core.ClusterSpec{Users: []core.User{{Name: "ann", Accounts: []core.Membership{
		{Account: "lab", Shares: 1},
		{Account: "lab", Partition: "gpu", Shares: 2},
		{Account: "other", Shares: 3},
	}}}})
	expect(t, "in the partition", e.membership(cluster.Key{User: "ann", Account: "lab", Partition: "gpu"}).Shares, 2)
	expect(t, "elsewhere", e.membership(cluster.Key{User: "ann", Account: "lab", Partition: "main"}).Shares, 1)
	expect(t, "of another user", e.membership(cluster.Key{User: "bob", Account: "lab"}), nil)
}

func TestAllowedQOSKeepsTheFormOfItsList(t *testing.T) {
	for name, c := range map[string]struct{ list, want []string }{
		"inherited":  {want: []string{"+long"}},
		"absolute":   {list: []string{"normal"}, want: []string{"normal", "long"}},
		"present":    {list: []string{"long"}, want: []string{"long"}},
		"added":      {list: []string{"+high"}, want: []string{"+high", "+long"}},
		"subtracted": {list: []string{"-high", "-long"}, want: []string{"-high", "+long"}},
	} {
		expect(t, name, withQOS(c.list, "long"), c.want)
	}
}

func TestLostPartitionHasTheKnownNodesOfItsJobs(t *testing.T) {
	w := workloadOf(
		testJob{partition: "old", nodes: "n2,unknown"},
		testJob{partition: "old", nodes: "removed"},
		testJob{partition: "main", nodes: "n1"},
		testJob{nodes: "n1"},
	)
	w.removed = []removedNode{{name: "removed"}}
	expect(t, "the nodes", exemptionsOf(t, w, "").usedNodes, map[string]string{"old": "n2,removed"})
}

func TestEditorLeavesItsSpecificationUnchanged(t *testing.T) {
	unsorted := func() core.ClusterSpec {
		return core.ClusterSpec{
			Partitions:   []core.Partition{{Name: "b", Default: true}, {Name: "a"}},
			Reservations: []core.Reservation{{Name: "b"}, {Name: "a"}},
		}
	}
	spec := unsorted()
	e := newSpecEditor(spec)
	e.spec.Partitions[0].Name = "edited"
	expect(t, "the given one", spec, unsorted())
	expect(t, "the normalized one before the edit", e.before.Spec().Partitions[0].Name, "a")
}
