package structure

// part is one of the five parts in docs/architecture.md. It maps each of its components to a layer. A component is a
// package with the packages below it, except those that are listed themselves.
type part struct {
	name   string
	layers map[string]int
}

// parts is in import order: a part imports only itself and earlier parts.
var parts = []part{
	{"Replicated core", map[string]int{
		"core": 0, "core/internal/localsock": 0, "core/internal/reach": 0, "core/internal/retry": 0, "core/lobby": 0,
		"core/internal/boltscan": 0, "core/internal/loglimit": 0,
		"core/internal/batchdelay": 0, "core/internal/bisect": 0,
		"core/internal/chans": 0, "core/internal/environ": 0, "core/internal/lazymap": 0,
		"core/internal/wallclock": 0, "core/internal/usergroups": 0, "core/internal/flock": 0, "core/internal/fdlimit": 0,
		"core/cluster": 1, "core/probe": 1, "core/supervisor": 1, "core/wire": 1, "core/internal/format": 1,
		"core/internal/widejob": 2, "core/state": 3, "core/consensus": 3,
	}},
	{"Plugin host", map[string]int{
		"core/inputfile":         0,
		"sdk":                    1,
		"plugins":                2,
		"core/internal/topology": 2, "core/internal/plugindata": 3, "core/internal/jobenv": 1, "core/internal/program": 2,
		"core/plugin":     3,
		"core/activation": 4, "core/recording": 4, "core/shadow": 4,
	}},
	{"Node", map[string]int{
		"core/agent/pattern": 1, "core/agent": 4,
	}},
	{"Controller services", map[string]int{
		"core/config": 1, "core/oidc": 1, "core/pki": 1,
		"core/api/internal/rpc": 2, "core/internal/diagnose": 2,
		"core/api/client":     3,
		"core/internal/admit": 4,
		"core/dispatch":       4, "core/health": 4, "core/history": 4, "core/mail": 4, "core/scheduler": 4,
		"core/api": 5, "core/internal/automation": 5,
		"core/controller": 6,
	}},
	{"Tools", map[string]int{
		"core/buildinfo": 0, "core/internal/jobgen": 0, "core/internal/mangen": 0, "core/internal/wiregen": 0, "core/internal/callgen": 0,
		"examples":                      2,
		"core/scaffold":                 3,
		"core/trial":                    5,
		"core/simulation":               6,
		"cmd/rowel":                     7,
		"kubernetes/api":                8,
		"kubernetes/node":               9,
		"kubernetes/operator":           10,
		"kubernetes/cmd/rowel-operator": 11,
	}},
}

// confined maps a library to the only component whose production code imports it.
var confined = map[string]string{
	"github.com/hashicorp/raft":     "core/consensus",
	"github.com/tetratelabs/wazero": "core/plugin",
}
