package sacctmgr

import (
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

// tres is a type of trackable resource.
type tres struct {
	Type, Name string
	ID         int
}

func (t tres) key() string { return strings.TrimSuffix(t.Type+"/"+t.Name, "/") }

// tresTypes returns Slurm's built-in types with their IDs, followed by the generic resources and licenses that the
// nodes and the specification have.
func (d *database) tresTypes() []tres {
	var types []tres
	for i, key := range slurmfmt.BuiltInTRES {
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
