package sacctmgr

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func FuzzShow(f *testing.F) {
	for _, seed := range []string{
		"user ann withassoc", "assoc tree account=a withsub", "account user= withcoord", "qos qos=q", "tres type=cpu",
		"cluster wolimits", "wckey",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, line string) {
		r, err := parseRequest(strings.Fields(line), false)
		if err != nil {
			return
		}
		d := newDatabase(&core.ClusterSpec{
			QOS:      []core.QOS{{Name: "q"}},
			Accounts: []core.Account{{Name: "a", Coordinators: []string{"cy"}}, {Name: "b", Parent: "a"}},
			Users:    []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "b"}}}},
		}, r.namedUsers(), true)
		rows := r.rows(d)
		for _, row := range rows {
			for _, field := range fields(r.has("tree")) {
				if value := field.Value(row); strings.Contains(value, "|") {
					t.Errorf("%s is %q", field.Name, value)
				}
			}
		}
		if records := rowsJSON(r.entity, rows); len(records) > len(rows) {
			t.Errorf("%d rows give %d records", len(rows), len(records))
		}
	})
}
