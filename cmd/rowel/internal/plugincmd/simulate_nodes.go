package plugincmd

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core/simulation"
)

// labelNodes applies --node-labels: "rack=32" labels the first 32 nodes rack=rack1, the next 32 rack=rack2, and so on.
func (s *workload) labelNodes(list string) error {
	for _, item := range command.SplitList(list) {
		key, text, _ := strings.Cut(item, "=")
		size, err := strconv.Atoi(text)
		if key == "" || err != nil || size < 1 {
			return fmt.Errorf("invalid value %.80q: expected a label and a number of nodes, such as rack=32", item)
		}
		if s.identities == nil {
			s.identities = make([]simulation.Identity, s.size())
		}
		for n := range s.identities {
			labels := map[string]string{}
			maps.Copy(labels, s.identities[n].Labels)
			labels[key] = key + strconv.Itoa(n/size+1)
			s.identities[n].Labels = labels
		}
	}
	return nil
}
