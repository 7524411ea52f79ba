package slurmattr

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func set(l Limit, value string) (limits core.Limits, _ error) {
	for item, err := range l.Parse(value) {
		if err != nil {
			return limits, err
		}
		l.Set(QOS, &limits, item)
	}
	return limits, nil
}

func TestValuesOfLimits(t *testing.T) {
	for _, c := range [][3]string{
		{"GrpTRESMins", "cpu=1T", "cpu=1099511627776"},
		{"GrpTRES", "mem=1P", "mem=1P"},
		{"GrpTRES", "Mem=1.5T", "mem=1.50T"},
		{"GrpTRES", "mem=2GB, GRES/gpu:A100:0", "gres/gpu:A100=0,mem=2G"},
		{"GrpTRES", "cpu=4,cpu=-1,energy=-1", ""},
		{"GrpTRES", "cpu=1.5,node=1e3", "cpu=1,node=1000"}, // as the released imports read them
		{"GrpMem", "1k", "1"},
		{"GrpJobs", "9999999P", "4294967295"},
		{"MaxWall", "1:01", "2"},
		{"GrpWall", "99999999", "99999999"},
		{"GrpWall", "1-0", "1440"},
	} {
		l, _ := QOS.Find(c[0])
		if limits, err := set(l, c[1]); err != nil || l.Dumped(limits) != c[2] {
			t.Errorf("%s=%s is %q, %v; want %q", c[0], c[1], l.Dumped(limits), err, c[2])
		}
	}
}

func TestInvalidListsAreRefused(t *testing.T) {
	l, _ := QOS.Find("GrpTRESMins")
	for _, value := range []string{"", "4", "cpu=", "cpu=2GB", "cpu=1KM", "mem=2B", "cpu=-2", "cpu=NaN"} {
		if _, err := set(l, value); !errors.As(err, new(Syntax)) {
			t.Errorf("%q: %v", value, err)
		}
	}
	for _, value := range []string{"energy=1", "wall=1", "wall=-1", "jobs=1"} {
		if _, err := set(l, value); !errors.Is(err, ErrResource) {
			t.Errorf("%q: %v", value, err)
		}
	}
}

func FuzzDumpedLimitReadsBack(f *testing.F) {
	for i := range Limits {
		f.Add(uint8(i), "7")
		f.Add(uint8(i), "cpu=1.5k,mem=1025,gres/gpu:a=0,license/x=2")
	}
	f.Fuzz(func(t *testing.T, row uint8, value string) {
		l := Limits[int(row)%len(Limits)]
		first, err := set(l, value)
		if err != nil || l.Dumped(first) == "" {
			return
		}
		if second, err := set(l, l.Dumped(first)); err != nil || l.Dumped(second) != l.Dumped(first) {
			t.Errorf("%s=%s becomes %s, %v", l.Name(), l.Dumped(first), l.Dumped(second), err)
		}
	})
}

func TestListInJSONKeepsSlurmsOrderOfMembers(t *testing.T) {
	l, _ := QOS.Find("GrpTRES")
	limits, _ := set(l, "mem=0")
	if got, _ := json.Marshal(l.json(limits)); string(got) != `[{"type":"mem","name":"","id":2,"count":0}]` {
		t.Errorf("got %s", got)
	}
}
