package sacctmgr

import (
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// tres is a type of trackable resource, with an amount where it is a limit. Unlike in slurmfmt.TRES, 0 is an amount.
type tres struct {
	Type  string `json:"type"`
	Name  string `json:"name"`
	ID    int    `json:"id"`
	Count uint64 `json:"count"`
}

func (t tres) key() string { return strings.TrimSuffix(t.Type+"/"+t.Name, "/") }

// tresTypes returns Slurm's built-in types with their IDs, followed by the generic resources and licenses that the
// nodes and the specification have.
func (d *database) tresTypes() []tres {
	var types []tres
	for i, key := range strings.Fields("cpu mem energy node billing fs/disk vmem pages") {
		kind, name, _ := strings.Cut(key, "/")
		types = append(types, tres{Type: kind, Name: name, ID: i + 1})
	}
	for _, item := range d.capacity().JSON() {
		if name := item["name"].(string); name != "" {
			types = append(types, tres{Type: item["type"].(string), Name: name, ID: item["id"].(int)})
		}
	}
	return types
}

func (d *database) capacity() slurmfmt.TRES {
	total := slurmfmt.NodesTRES(d.nodes)
	total.Licenses = d.spec.Licenses
	return total
}

// limitTRES returns the resource limits among bounds, sorted by name. It is never nil.
func limitTRES(b core.Bounds) []tres { return listTRES(b.Resources()) }

// listTRES converts a list. The result is never nil.
func listTRES(amounts core.Amounts) []tres {
	list := []tres{}
	for _, item := range amounts.Items() {
		kind, name, _ := strings.Cut(item.Name, "/")
		list = append(list, tres{kind, name, map[string]int{"cpu": 1, "mem": 2, "node": 4, "billing": 5}[kind], item.Count})
	}
	return list
}

// formatTRES returns the resource limits among bounds, such as cpu=4,gres/gpu=2,mem=8G.
func formatTRES(b core.Bounds) string { return joinTRES(limitTRES(b)) }

func joinTRES(list []tres) string {
	var pairs []string
	for _, t := range list {
		amount := strconv.FormatUint(t.Count, 10)
		if t.Type == "mem" {
			amount = slurmfmt.Units{}.Memory(t.Count)
		}
		pairs = append(pairs, t.key()+"="+amount)
	}
	return strings.Join(pairs, ",")
}
