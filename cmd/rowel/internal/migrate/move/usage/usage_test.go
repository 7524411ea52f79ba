package usage

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

var names = namesOf(&core.ClusterSpec{
	QOS: []core.QOS{{Name: "fast"}}, Accounts: []core.Account{{Name: "root"}, {Name: "lab"}},
	Users: []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "lab", Partition: "Main"}}}},
})

const (
	shares = `root||1000
 lab||900
  lab|ann|500
  lab|ann|100
  lab|left|250
 unknown||100
  unknown|bob|100
`
	manager = `ClusterName=site Account=lab UserName=ann(2001) Partition=main Priority=0 ID=9
    UsageRaw/Norm/Efctv=130.70/1.00/0.00
    GrpSubmitJobs=N(0) GrpWall=120(0.50)
    GrpTRES=cpu=N(7)
    GrpTRESMins=cpu=9(2),mem=N(14),energy=N(5),node=N(0),fs/disk=N(3),gres/gpu:a100=N(1)
    GrpTRESRunMins=cpu=N(8)
QOS=fast(2)
    UsageRaw=8000.5
    GrpTRESMins=cpu=N(10)
QOS=other(3)
    GrpTRESMins=cpu=N(10)
`
)

func TestUsageWithoutAnOwnerStaysWithItsAccount(t *testing.T) {
	bills, _, err := parseShares(shares, names)
	if got, want := fmt.Sprint(bills), "map[{lab }:300 {lab ann}:600 {root }:100]"; err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestSpentMinutesBecomeSeconds(t *testing.T) {
	const want = "map[qos:fast:map[cpu:630] user:ann:lab:Main:map[cpu:130 gres/gpu:a100:90 mem:870 wall:30]]"
	if got := fmt.Sprint(parseSpent(manager, names)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestOnlyWhatDecayDoesNotExplainIsSent(t *testing.T) {
	ann, bob, gone := cluster.Payer{Account: "a", User: "ann"}, cluster.Payer{Account: "a", User: "bob"}, cluster.Payer{Account: "a", User: "gone"}
	bills := map[cluster.Payer]uint64{ann: 100_000, bob: 100_000}
	s := &Slurm{Bills: bills, Totals: bills, Spent: map[string]map[string]uint64{"qos:q": {"cpu": 60, "mem": 90}}, drift: 0.001}
	got := fmt.Sprint(
		s.changedBills([]cluster.FairShare{{Payer: ann, Imported: 99_950_000}, {Payer: bob, Imported: 99_000_000}, {Payer: gone, Imported: 5000}}),
		s.changedBudgets(map[string]map[string]float64{"qos:q": {"in/cpu": 59.9, "cpu": 999, "in/node": 7}, "qos:own": {"cpu": 5}}))
	if want := "[{a bob 100000} {a gone 0}] [{qos:q mem=90,node=0}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzParsers(f *testing.F) {
	f.Add(shares)
	f.Add(manager)
	f.Fuzz(func(t *testing.T, text string) {
		bills, totals, _ := parseShares(text, names)
		if len(bills) != len(totals) {
			t.Errorf("%v and %v have different payers", bills, totals)
		}
		for _, resources := range parseSpent(text, names) {
			for resource, seconds := range resources {
				if err := core.Budget("").With(resource, int64(seconds)).Validate(); err != nil {
					t.Error(err)
				}
			}
		}
	})
}
