package spectree

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func specOf(t *testing.T, members string) *core.ClusterSpec {
	t.Helper()
	var spec core.ClusterSpec
	if err := json.Unmarshal([]byte("{"+members+"}"), &spec); err != nil {
		t.Fatal(err)
	}
	spec.Normalize()
	return &spec
}

func TestMergeKeepsTheChangesOfBothSides(t *testing.T) {
	qos := func(limits string) string { return `"qos":[{"name":"q","limits":{"group":{` + limits + `}}}]` }
	user := func(accounts string) string { return `"users":[{"name":"u","accounts":[` + accounts + `]}]` }
	const a, b, c = `{"account":"a"}`, `{"account":"b"}`, `{"account":"a","partition":"p"}`
	for name, m := range map[string]struct {
		base, ours, theirs, want string
		keepBlocks               bool
	}{
		"different keys":    {qos(`"jobs":1`), qos(`"jobs":2`), qos(`"jobs":1,"cpus":0`), qos(`"jobs":2,"cpus":0`), false},
		"the same key":      {qos(`"jobs":1`), qos(`"jobs":2`), qos(`"jobs":3`), qos(`"jobs":3`), false},
		"a lifted limit":    {qos(`"jobs":1`), qos(`"jobs":1,"cpus":4`), qos(``), qos(`"cpus":4`), false},
		"deleted here":      {qos(`"jobs":1`), ``, qos(`"jobs":1`), ``, false},
		"deleted there":     {qos(`"jobs":1`), qos(`"jobs":2`), ``, ``, false},
		"kept for its jobs": {user(a + "," + b), user(a + "," + b), user(a), user(a + "," + b), true},
		"a new default":     {user(a + "," + b), user(a + "," + b + "," + c), user(b + "," + a), user(b + "," + a + "," + c), false},
		"a new cluster":     {``, ``, `"partitions":[{"name":"p"}]`, `"partitions":[{"name":"p"}]`, false},
		"rights": {
			`"rights":{"admins":["a"]}`, `"rights":{"admins":["a","b"],"login_nodes":"l"}`, `"rights":{"admins":["c"]}`,
			`"rights":{"admins":["c","b"],"login_nodes":"l"}`, false,
		},
		"plugins and cloud nodes": {
			``, `"plugins":[{"name":"own","config":{"list":[]}}],"nodes":[{"nodes":"c1","cloud":{"cpus":4}}]`, `"plugins":[{"name":"new"}]`,
			`"plugins":[{"name":"new"},{"name":"own","config":{"list":[]}}],"nodes":[{"nodes":"c1","cloud":{"cpus":4}}]`, false,
		},
	} {
		merged, err := Merge(specOf(t, m.base), specOf(t, m.ours), specOf(t, m.theirs), m.keepBlocks)
		got, _ := json.Marshal(merged)
		if want, _ := json.Marshal(specOf(t, m.want)); err != nil || string(got) != string(want) {
			t.Errorf("%s: got %s, %v\nwant %s", name, got, err, want)
		}
	}
}

func TestCompareNamesBlockAndKey(t *testing.T) {
	got := fmt.Sprint(Compare(
		specOf(t, `"licenses":"x:1","qos":[{"name":"q"}],"users":[{"name":"u","accounts":[{"account":"a"},{"account":"b"}]}]`),
		specOf(t, `"users":[{"name":"u","accounts":[{"account":"b","limits":{"max":{"jobs":0}}},{"account":"a"}]}]`)))
	const want = `[{licenses  "x:1" } {qos q  present } {user u default account a b} {user u accounts.b.limits.max.jobs  0}]`
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
