package sshare

import (
	"testing"

	"github.com/rowelhq/rowel/core/cluster"
)

func TestImportedRootIsShownOnce(t *testing.T) {
	tree := []cluster.FairShare{{}, {Payer: cluster.Payer{Account: "root"}, Depth: 1}, {Payer: cluster.Payer{Account: "lab"}, Depth: 2}}
	if got := annotate(tree, "c"); len(got) != 2 || got[1].Account != "lab" || got[1].Depth != 1 {
		t.Errorf("got %+v", got)
	}
}
