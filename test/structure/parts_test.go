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
		"core/internal/cputime": 0, "core/internal/bounded": 1, "core/internal/nameservice": 1, "core/internal/watchdog": 1,
		"core/cluster": 2, "core/probe": 2, "core/supervisor": 2, "core/wire": 2, "core/internal/format": 2,
		"core/internal/widejob": 3, "core/state": 4, "core/consensus": 4,
	}},
	{"Plugin host", map[string]int{
		"core/inputfile":         0,
		"sdk":                    2,
		"plugins":                3,
		"core/internal/topology": 3, "core/internal/plugindata": 4, "core/internal/avoid": 4, "core/internal/owner": 2, "core/internal/jobenv": 2, "core/internal/program": 3,
		"core/plugin":     4,
		"core/activation": 5, "core/recording": 5, "core/shadow": 5, "core/internal/faultyjobs": 5,
	}},
	{"Node", map[string]int{
		"core/agent/pattern": 2, "core/agent": 5,
	}},
	{"Controller services", map[string]int{
		"core/config": 2, "core/oidc": 2, "core/pki": 2, "core/secret": 0,
		"core/api/internal/rpc": 3, "core/internal/diagnose": 3, "core/internal/rollout": 3,
		"core/api/client":     4,
		"core/internal/admit": 5, "core/internal/pacing": 5,
		"core/dispatch": 5, "core/health": 5, "core/history": 5, "core/mail": 5, "core/scheduler": 5,
		"core/api": 6, "core/internal/automation": 6,
		"core/controller": 7,
	}},
	{"Tools", map[string]int{
		"core/buildinfo": 0, "core/internal/jobgen": 0, "core/internal/mangen": 0, "core/internal/wiregen": 0, "core/internal/callgen": 0,
		"examples":                      3,
		"core/scaffold":                 4,
		"core/trial":                    6,
		"core/simulation":               7,
		"cmd/rowel":                     8,
		"kubernetes/api":                9,
		"kubernetes/node":               10,
		"kubernetes/operator":           11,
		"kubernetes/cmd/rowel-operator": 12,
	}},
}

// confined maps a library to the only component whose production code imports it.
var confined = map[string]string{
	"github.com/hashicorp/raft":     "core/consensus",
	"github.com/tetratelabs/wazero": "core/plugin",
}
