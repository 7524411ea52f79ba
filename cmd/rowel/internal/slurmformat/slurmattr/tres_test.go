package slurmattr

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

func TestListsThatSlurmPrints(t *testing.T) {
	for list, want := range map[string]slurmfmt.TRES{
		"billing=5,cpu=4,energy=9,mem=8G,node=2":            {CPUs: 4, MemoryMiB: 8192, Nodes: 2, Billing: 5},
		"gres/gpu=3,gres/gpu:a100=2,gres/mps=4,license/x=1": {Gres: "gpu:1,gpu:a100:2,mps:4", Licenses: "x:1"},
		"gres/gpu=1, GRES/gpu:a=2,gres/gpu:b=2":             {Gres: "gpu:a:2,gpu:b:2"},
		"mem=999999P":                                       {MemoryMiB: core.MaxMemoryMiB},
	} {
		if got := ParseTRES(list); got != want {
			t.Errorf("%s gives %+v, want %+v", list, got, want)
		}
	}
	if got := Totals("gres/bandwidth=8G", "gres"); len(got) != 1 || got[0].Count != 1<<32-1 {
		t.Errorf("a count above 32 bits gives %v", got)
	}
}

func TestAmounts(t *testing.T) {
	for _, c := range [][3]string{
		{"cpu", "0", "0"},
		{"cpu", "1.5k", "1536"},
		{"cpu", "1e99", fmt.Sprint(uint64(core.MaxAmount))},
		{"mem", "1025K", "2"},
		{"mem", "2gb", "2048"},
		{"mem", "2B", ""},
		{"cpu", "2GB", ""},
		{"cpu", "2KM", ""},
		{"cpu", "-2", ""},
	} {
		n, err := ParseAmount(c[0], c[1])
		if (c[2] == "") != (err != nil) || (err == nil && fmt.Sprint(n) != c[2]) {
			t.Errorf("%s=%s gives %d, %v; want %q", c[0], c[1], n, err, c[2])
		}
	}
}

func TestShares(t *testing.T) {
	for value, want := range map[string]string{
		"7": "7 false false", "-1": "0 false false", "Parent": "0 true false", "2147483647": "0 true false", "x": "0 false true",
	} {
		shares, parent, err := ParseShares(value)
		if got := fmt.Sprint(shares, parent, err != nil); got != want {
			t.Errorf("%s gives %s, want %s", value, got, want)
		}
	}
}
