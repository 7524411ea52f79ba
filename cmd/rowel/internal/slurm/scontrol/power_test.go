package scontrol

import (
	"strings"
	"testing"
)

func TestExpandAddresses(t *testing.T) {
	for list, want := range map[string]string{
		"10.0.0.9,10.0.0.1,10.0.0.9": "10.0.0.9 10.0.0.1 10.0.0.9",
		"vm[3,1],fd00::1":            "vm3 vm1 fd00::1",
		"10.0.0.[1-3]":               "10.0.0.1 10.0.0.2 10.0.0.3",
		"a,b":                        "", "a,b,c,d": "", "a,b,c d": "", "a[1-3": "",
	} {
		got, err := expandAddresses("NodeAddr", list, 3)
		if strings.Join(got, " ") != want || (err != nil) != (want == "") {
			t.Errorf("%q gives %q, %v; want %q", list, got, err, want)
		}
	}
}

func FuzzExpandAddresses(f *testing.F) {
	f.Add("vm[1-2],fd00::1", uint8(3))
	f.Fuzz(func(t *testing.T, list string, nodes uint8) {
		if got, err := expandAddresses("NodeAddr", list, int(nodes)); err == nil && list != "" && len(got) != int(nodes) {
			t.Errorf("%q gives %q for %d nodes", list, got, nodes)
		}
	})
}
