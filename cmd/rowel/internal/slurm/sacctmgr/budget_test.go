package sacctmgr

import (
	"reflect"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestBudgetsSurviveDumpAndLoad(t *testing.T) {
	spec, err := loaded(t, `QOS - 'paid':GrpTRESMins=billing=5,mem=2G:GrpWall=99999999:Flags='NoDecay'
Cluster - 'rowel':GrpWall=1-0
Account - 'lab':GrpCPUMins=0
Parent - 'lab'
User - 'ann':GrpTRESMins=gres/gpu=7,license/matlab=3
`)
	if err != nil {
		t.Fatal(err)
	}
	dump := string(formatDump(newDatabase(spec, nil, false)))
	for _, want := range []string{"NoDecay", "=billing=5,mem=2G:GrpWall=99999999", "GrpWall=1440", "=cpu=0", "=gres/gpu=7,license/matlab=3"} {
		if !strings.Contains(dump, want) {
			t.Errorf("no %s in\n%s", want, dump)
		}
	}
	if again, err := loaded(t, dump); err != nil || !reflect.DeepEqual(again, spec) {
		t.Errorf("%v: loaded\n%+v\nwant\n%+v", err, again, spec)
	}
}

func TestBudgetInThePluginsConfiguration(t *testing.T) {
	for _, test := range []struct{ version, setting, want string }{
		{"0.1.0", "GrpCPUMins=90", `{"accounts":{"lab":{"cpu_hours":1.5}}}|`},
		{"0.1.0", "GrpWall=90", "rowel plugin upgrade"},
		{"0.2.0", "GrpCPUMins=60", `{"accounts":{"lab":{"cpu_hours":1}}}|`},
		{"0.2.0", "GrpCPUMins=90", `{"accounts":{}}|cpu=90`},
		{"0.2.0", "GrpTRESMins=cpu=-1", `{"accounts":{}}|`},
		{"0.2.0", "GrpTRESMins=energy=1", "a budget of energy is not supported"},
		{"0.2.0", "RawUsage=5", "or its GrpTRESRaw"},
	} {
		spec := &core.ClusterSpec{Accounts: []core.Account{{Name: "lab"}}}
		spec.Plugins = []core.PluginUse{{Name: "budget", Version: test.version, Config: []byte(`{"accounts":{"lab":{"cpu_hours":1}}}`)}}
		st, _ := settingKeys().parse([]string{"set", test.setting})
		err := changeSpec(spec, func(t *transaction) error { return Apply("lab", t.SetAccount, st.set) })
		got := string(spec.Plugins[0].Config) + "|" + string(spec.Accounts[0].Limits.Budget)
		if err == nil && got != test.want || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s with %s: %s, %v", test.setting, test.version, got, err)
		}
	}
}
