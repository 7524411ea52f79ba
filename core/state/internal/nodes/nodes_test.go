package nodes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestRegistrationIsBounded(t *testing.T) {
	type node = core.RegisterNode
	labels := func(count, size int) func(*node) {
		return func(n *node) {
			n.Labels = map[string]string{}
			for i := range count {
				n.Labels[fmt.Sprintf("%04d", i)] = strings.Repeat("v", size/count-4)
			}
		}
	}
	gpus := func(n int) func(*node) {
		return func(c *node) {
			c.Capacity = core.Resources{CPUs: 1, Gres: core.Gres(fmt.Sprintf("gpu:%d,shard:%d", n, n))}.Divided()
		}
	}
	for name, c := range map[string]struct {
		level  uint32
		change func(*node)
		code   core.Code
	}{
		"the largest node":      {4, func(n *node) { n.Capacity = core.Resources{CPUs: MaxNodeCPUs, MemoryMiB: maxNodeMemoryMiB} }, ""},
		"more memory":           {4, func(n *node) { n.Capacity.MemoryMiB = maxNodeMemoryMiB + 1 }, "node_capacity_invalid"},
		"the most shared GPUs":  {6, gpus(maxDividedGPUs), ""},
		"more":                  {6, gpus(maxDividedGPUs + 1), "node_shards_uneven"},
		"shards without GPUs":   {6, func(n *node) { n.Capacity.Shards = "a:4:1:2" }, "node_shards_uneven"},
		"many whole GPUs":       {6, func(n *node) { n.Capacity.Gres = "gpu:2000" }, ""},
		"the most labels":       {4, labels(MaxLabels, maxLabelBytes), ""},
		"one more":              {4, labels(MaxLabels+1, maxLabelBytes), "node_labels_too_many"},
		"one byte more":         {4, labels(1, maxLabelBytes+1), "node_labels_too_large"},
		"the most of level 3":   {3, labels(fewLabels, MaxNodeFactsBytes), ""},
		"one more than those":   {3, labels(fewLabels+1, 1024), "node_labels_too_many"},
		"one byte more of them": {3, labels(1, MaxNodeFactsBytes+1), "node_metadata_too_large"},
	} {
		registration := node{Name: "n1", Capacity: core.Resources{CPUs: 1}}
		c.change(&registration)
		dbtest.Want(t, name, core.CodeOf(validateRegistration(registration, c.level)), c.code)
	}
	for size, code := range map[int]core.Code{MaxNodeFactsBytes: "", MaxNodeFactsBytes + 1: "member_invalid"} {
		dbtest.Want(t, "a controller", core.CodeOf((&Manager{Tx: dbtest.Begin()}).AnnounceMember(core.Member{ServerID: strings.Repeat("a", size)})), code)
	}
}

func TestOldestOutageIsDropped(t *testing.T) {
	m := Manager{Tx: dbtest.Begin()}
	db.Outages.Put(m.Txn, &core.Outage{Number: 1})
	db.Outages.Put(m.Txn, &core.Outage{Number: core.MaxOutages})
	m.RecordOutage(&core.Node{Drain: true}, nil)
	dbtest.Want(t, "the oldest", db.Outages.First(m.Txn).Number, core.MaxOutages)
	dbtest.Want(t, "outages", len(db.Outages.List(m.Txn, nil)), 2)
}
