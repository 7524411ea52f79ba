// Package fair is the policy part for dominant resource fairness (DRF) over CPUs, memory and GPUs, along the account
// tree. Accounts and users can have quotas: others borrow an unused quota, and its owner reclaims it by preemption.
package fair

import (
	"errors"
	"math"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/parts"
)

// The resources that are shared.
const (
	cpus = iota
	memory
	gpus
	resources
)

const unlimited = math.MaxInt64

// amounts has a quantity of each resource; memory is in MiB, and a GPU counts as wholeGPU.
type amounts [resources]int64

const wholeGPU = 1_000_000

// units converts the configuration to amounts.
var units = amounts{cpus: 1, memory: 1, gpus: wholeGPU}

var resourceKeys = [resources]string{"cpus", "memory_mib", "gpus"}

func (a *amounts) add(b *amounts, times int64) {
	a[cpus] += times * b[cpus]
	a[memory] += times * b[memory]
	a[gpus] += times * b[gpus]
}

// entitlement is the configuration of an account or a user.
type entitlement struct {
	name           string  // such as "account physics"
	weight         float64 // 0: its shares in the specification
	quota, maximum amounts
	hasQuota       bool
}

type config struct {
	accounts, users map[string]*entitlement
	byUser, reclaim bool
	gres            string
	minRun          int64 // milliseconds
}

// Part returns the part. It sets Order and PeerVictims. Priority orders the jobs of each user.
func Part() parts.Part {
	const count = `{"type": "integer", "minimum": 0, "maximum": 1000000000000}`
	limits := parts.Object(`"cpus": ` + count + `, "memory_mib": ` + count + `, "gpus": ` + count)
	owners := `"type": "object", "additionalProperties": ` +
		parts.Object(`"weight": {"type": "number", "exclusiveMinimum": 0}, "quota": `+limits+`, "max": `+limits) + `}`
	return parts.Part{
		Name: "fair", Inputs: []string{abi.InputJobs, abi.InputRunning, abi.InputUsage, abi.InputPeers},
		Configure: configure, Properties: `
"accounts": {"propertyNames": {"x-rowel-name": "account"}, ` + owners + `,
"users": {"propertyNames": {"x-rowel-name": "user"}, ` + owners + `,
"by": {"enum": ["account", "user"]},
"gres": {"type": "string", "minLength": 1, "x-rowel-name": "gres"},
"reclaim": {"type": "boolean"},
"min_run_seconds": ` + count,
	}
}

func configure(v json.Value) (apply parts.Apply, err error) {
	cfg := &config{
		byUser: v.Get("by").Text("") == "user", reclaim: v.Get("reclaim").Bool(true),
		gres: v.Get("gres").Text("gpu"), minRun: 1000 * v.Get("min_run_seconds").Int(0),
	}
	if cfg.accounts, err = readEntitlements("account", v.Get("accounts")); err != nil {
		return nil, err
	}
	if cfg.users, err = readEntitlements("user", v.Get("users")); err != nil {
		return nil, err
	}
	return func(c *sdk.Cycle, o *backfill.Options) {
		t := newTree(c, cfg)
		o.Order = t.order
		if cfg.reclaim {
			o.PeerVictims = (&reclaimer{tree: t, failed: map[shape]bool{}}).victims
		}
	}, nil
}

func readEntitlements(kind string, v json.Value) (map[string]*entitlement, error) {
	all := map[string]*entitlement{}
	for _, name := range v.Keys() {
		own := v.Get(name)
		e := &entitlement{name: kind + " " + name, weight: own.Get("weight").Float(0)}
		for r, key := range resourceKeys {
			e.quota[r], e.maximum[r] = readLimit(own.Get("quota").Get(key), units[r]), readLimit(own.Get("max").Get(key), units[r])
			if e.quota[r] == unlimited {
				continue
			}
			if e.quota[r] > e.maximum[r] {
				return nil, errors.New(e.name + ": quota." + key + " must not exceed max." + key)
			}
			e.hasQuota = true
		}
		all[name] = e
	}
	return all, nil
}

func readLimit(v json.Value, unit int64) int64 {
	if limit := v.Int(unlimited); limit < unlimited/unit {
		return limit * unit
	}
	return unlimited
}
