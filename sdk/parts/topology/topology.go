// Package topology is the policy part that places multi-node jobs close together in a switch tree or in blocks. It
// reads the cluster's topologies, or else node labels, and honours --switches and --segment.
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
"labels": {"type": "array", "minItems": 1, "maxItems": 16, "items": {"type": "string", "minLength": 1, "x-rowel-name": "label"}},
"mode": {"enum": ["tree", "block"]},
"switch_wait_seconds": {"type": "integer", "minimum": 0, "maximum": 1000000000},
"max_switch_wait_seconds": {"type": "integer", "minimum": 0, "maximum": 1000000000}`,
	}
}

type config struct {
	caches        map[string]*sdk.FeedCache[*network] // by feed
	partitions    sdk.FeedCache[map[string]string]
	labels        []string
	mode          string // empty: as the source says
	wait, maxWait int64  // seconds
}

func configure(v json.Value) (parts.Apply, error) {
	cfg := &config{
		labels: v.Get("labels").Texts(), mode: v.Get("mode").Text(""),
		wait: v.Get("switch_wait_seconds").Int(300), maxWait: v.Get("max_switch_wait_seconds").Int(1e9),
	}
	cfg.caches, cfg.partitions.Parse = map[string]*sdk.FeedCache[*network]{}, parsePartitions
	if len(cfg.labels) == 0 {
		cfg.labels = []string{"rack"}
	}
	return cfg.apply, nil
}

func parseFeed(name string, content []byte) (*network, error) {
	w, err := parse(string(content))
	if err != nil {
		err = errors.New("invalid feed " + name + ": " + err.Error())
		sdk.Log(abi.LogError, err.Error()+"; using node labels until the feed is corrected")
	}
	return w, err
}

// parsePartitions reads PartitionsFeed.
func parsePartitions(content []byte) (map[string]string, error) {
	v, err := json.Parse(content)
	feeds := map[string]string{}
	for partition, feed := range v.Fields() {
		feeds[partition] = feed.Text("")
	}
	return feeds, err
}

func (cfg *config) apply(c *sdk.Cycle, o *backfill.Options) {
	hints := cfg.readHints(c)
	usual := cfg.newPlacer(c, hints, Feed)
	others, _ := cfg.partitions.Get(c.Data, PartitionsFeed) // none without that feed
	if len(others) == 0 {
		if usual.leaves > 0 || usual.problem != "" {
			o.Select = usual.choose
		}
		return
	}
	placers := map[string]*placer{} // by feed
	o.Select = func(c *sdk.Cycle, job uint32, from *backfill.Candidates) backfill.Selection {
		feed, isOther := others[c.String(c.Jobs.Partition[job])]
		if !isOther {
			return usual.choose(c, job, from)
		}
		if placers[feed] == nil {
			placers[feed] = cfg.newPlacer(c, hints, feed)
		}
		return placers[feed].choose(c, job, from)
	}
}

// newPlacer returns the placer for the topology in a feed. The empty name stands for a flat one.
func (cfg *config) newPlacer(c *sdk.Cycle, hints []*hints, feed string) *placer {
	p := &placer{hints: hints, largest: map[uint32][]int{}, reasons: map[constraint]string{}}
	w, err := cfg.network(c, feed)
	if err == nil {
		p.bind(w, w.locate(c))
	} else {
		p.bind(fromLabels(c, cfg.labels))
		if !errors.Is(err, sdk.ErrNoFeed) {
			p.problem = err.Error()
		}
	}
	p.enforce = cfg.mode == "block" || (cfg.mode == "" && p.blocks)
	return p
}

func (cfg *config) network(c *sdk.Cycle, feed string) (*network, error) {
	switch {
	case feed == "":
		return &network{}, nil
	case cfg.caches[feed] == nil:
		parse := func(content []byte) (*network, error) { return parseFeed(feed, content) }
		cfg.caches[feed] = &sdk.FeedCache[*network]{Parse: parse}
	}
	return cfg.caches[feed].Get(c.Data, feed)
}
