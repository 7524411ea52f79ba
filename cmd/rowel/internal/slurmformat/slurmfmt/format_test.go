package slurmfmt

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestTime(t *testing.T) {
	now := time.Date(2026, 4, 15, 12, 0, 0, 0, time.Local)
	for _, c := range []struct {
		format string
		days   int
		want   string
	}{
		{"", 0, "2026-04-15T12:00:00"},
		{"standard", 0, "2026-04-15T12:00:00"},
		{"invalid", 0, "2026-04-15T12:00:00"},
		{"%a %T", 0, "Wed 12:00:00"},
		{"%s", 0, fmt.Sprint(now.Unix())},
		{"relative", 0, "12:00:00"},
		{"relative", -1, "Ystday 12:00"},
		{"relative", 1, "Tomorr 12:00"},
		{"relative", 3, "Sat 12:00"},
		{"relative", 10, "25 Apr 12:00"},
		{"relative", -365, "15 Apr 2025"},
	} {
		t.Setenv(TimeVariable, c.format)
		if got := Time(now.AddDate(0, 0, c.days), now); got != c.want {
			t.Errorf("%q, %d days: %q, want %q", c.format, c.days, got, c.want)
		}
	}
}

func TestMemory(t *testing.T) {
	for _, c := range []struct {
		units Units
		mib   uint64
		want  string
	}{
		{Units{}, 0, "0"},
		{Units{}, 1000, "1000M"},
		{Units{}, 1536, "1.50G"},
		{Units{}, 64000, "62.50G"},
		{Units{}, 2000, "2000M"},
		{Units{}, 1 << 20, "1T"},
		{Units{NoConvert: true}, 2048, "2048M"},
		{Units{Fixed: 'G'}, 100, "0.10G"},
		{Units{Fixed: 'K'}, 1, "1024K"},
	} {
		if got := c.units.Memory(c.mib); got != c.want {
			t.Errorf("%+v of %d MiB: %q, want %q", c.units, c.mib, got, c.want)
		}
	}
}

func TestRequestedTRES(t *testing.T) {
	spec := &core.JobSpec{Nodes: 2, Tasks: 3, CPUsPerTask: 2, MemPerCPU: 512, Gres: "gpu:a100:1"}
	const want = "cpu=6,mem=3G,node=2,billing=6,gres/gpu=2,gres/gpu:a100=2"
	if got := Requested(&core.Job{Spec: spec}).Format(Units{}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
