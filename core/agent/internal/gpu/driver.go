package gpu

import (
	"strconv"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
)

// Awaited returns the cards whose driver may still be loading: none is bound to them, or it has not given them device
// numbers yet. vendor is as for Find. It runs no program.
//
// An NVIDIA card has as Files all that it may get, because that driver numbers its cards from 0.
func Awaited(root *sysfs.Root, vendor string) (cards []GPU) {
	var nvidiaFiles []string
	for _, address := range root.List(pciDevices) {
		maker := vendorOfGPU(root, address)
		if maker == NVIDIA {
			nvidiaFiles = append(nvidiaFiles, nvidiaMajor+":"+strconv.Itoa(len(nvidiaFiles)))
		}
		if !considered(maker, vendor) {
			continue
		}
		card := cardAt(root, address)
		isProbing := card.Vendor != "" && len(card.Files) == 0 && card.Fault == ""
		if isProbing || root.Link(pciDevices, address, "driver") == "" {
			cards = append(cards, GPU{Vendor: maker, Address: address})
		}
	}
	for i := range cards {
		if cards[i].Vendor == NVIDIA {
			cards[i].Files = nvidiaFiles
		}
	}
	return cards
}
