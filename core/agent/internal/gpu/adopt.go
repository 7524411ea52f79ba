package gpu

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

// Adopt returns a running job's share with the present numbers of the GPUs that it really uses. The agent that started
// it may have numbered them otherwise.
func (v *Inventory) Adopt(share *wire.Share) *wire.Share {
	share = proto.CloneOf(share)
	denied := func(file string) bool { return slices.Contains(share.GetDeniedDevices(), file) }
	var open, numbered []uint32 // AMD GPUs that the job can open; NVIDIA GPUs by CUDA's numbers
	for i, g := range v.found {
		if g.Vendor == AMD && !slices.ContainsFunc(g.Files, denied) {
			open = append(open, uint32(i))
		} else if g.Vendor == NVIDIA && g.Fault != faultExcluded {
			numbered = append(numbered, uint32(i))
		}
	}
	for _, d := range share.GetDevices() {
		number, err := strconv.ParseUint(d.GetVisibleId(), 10, 16)
		named := slices.IndexFunc(v.found, func(g GPU) bool { return g.UUID != "" && g.UUID == d.GetVisibleId() })
		switch {
		case d.GetName() != "gpu":
		case named >= 0:
			d.Index = uint32(named)
		case share.GetIsolated() && d.GetVendor() == AMD && len(open) > 0:
			d.Index, open = open[0], open[1:]
		case !share.GetIsolated() && d.GetVendor() == NVIDIA && err == nil && int(number) < len(numbered):
			d.Index = numbered[number]
		}
	}
	return share
}
