// Package topology is the policy part that places multi-node jobs close together in a switch tree or in blocks. It
// reads the network from node labels, a data feed or Slurm's topology.conf, and honours --switches and --segment.
package topology

import (
	"errors"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/parts"
)

// Part returns the part. It sets Select, and defers jobs with invalid hints.
func Part() parts.Part {
	return parts.Part{
		Name: "topology", Inputs: []string{abi.InputJobs, abi.InputLabels, abi.InputFeed + "topology*"},
		Configure: configure, Properties: `
"conf": {"type": "string", "x-rowel-name": "hostlist", "x-rowel-extract": "(?im)^[^#\\n]*\\bnodes *[=:] *[\"']?([\\w.,\\[\\]-]+)"},
"feed": {"type": "string", "pattern": "^topology[a-z0-9._-]{0,55}$", "x-rowel-name": "feed"},
"labels": {"type": "array", "minItems": 1, "maxItems": 16, "items": {"type": "string", "minLength": 1, "x-rowel-name": "label"}},
"mode": {"enum": ["tree", "block"]},
"switch_wait_seconds": {"type": "integer", "minimum": 0, "maximum": 1000000000},
"max_switch_wait_seconds": {"type": "integer", "minimum": 0, "maximum": 1000000000}`,
	}
}

type config struct {
	fixed         *network // from the key "conf"
	feed          string
	cache         sdk.FeedCache[*network]
	labels        []string
	mode          string // empty: as the source says
	wait, maxWait int64  // seconds
}

func configure(v json.Value) (apply parts.Apply, err error) {
	cfg := &config{
		feed: v.Get("feed").Text("topology"), labels: v.Get("labels").Texts(), mode: v.Get("mode").Text(""),
		wait: v.Get("switch_wait_seconds").Int(300), maxWait: v.Get("max_switch_wait_seconds").Int(1e9),
	}
	cfg.cache.Parse = cfg.parseFeed
	if len(cfg.labels) == 0 {
		cfg.labels = []string{"rack"}
	}
	if conf := v.Get("conf"); conf.Exists() {
		if v.Get("feed").Exists() || v.Get("labels").Exists() {
			return nil, errors.New("conf conflicts with feed and labels: give one source of the topology")
		}
		if cfg.fixed, err = parse(conf.Text("")); err != nil {
			return nil, errors.New("invalid conf: " + err.Error())
		}
	}
	return cfg.apply, nil
}

func (cfg *config) parseFeed(content []byte) (*network, error) {
	w, err := parse(string(content))
	if err != nil {
		err = errors.New("invalid feed " + cfg.feed + ": " + err.Error())
		sdk.Log(abi.LogError, err.Error()+"; using node labels until the feed is corrected")
	}
	return w, err
}

func (cfg *config) apply(c *sdk.Cycle, o *backfill.Options) {
	p := &placer{hints: cfg.readHints(c), largest: map[uint32][]int{}, reasons: map[constraint]string{}}
	w, err := cfg.fixed, error(nil)
	if w == nil {
		w, err = cfg.cache.Get(c.Data, cfg.feed)
	}
	if err == nil {
		p.bind(w, w.locate(c))
	} else {
		p.bind(fromLabels(c, cfg.labels))
		if !errors.Is(err, sdk.ErrNoFeed) {
			p.problem = err.Error()
		}
	}
	p.enforce = cfg.mode == "block" || cfg.mode == "" && p.blocks
	if p.leaves > 0 || p.problem != "" {
		o.Select = p.choose
	}
}
