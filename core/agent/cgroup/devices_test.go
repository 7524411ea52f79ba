package cgroup

import (
	"fmt"
	"strings"
	"testing"
)

// /dev/zero (1:5) and /dev/full (1:7) stand in for GPUs. With version 1 the jobs reuse one group.
func TestDeniedDevicesCannotBeOpened(t *testing.T) {
	for name, h := range hosts(t) {
		t.Run(name, func(t *testing.T) {
			for _, job := range [][2]string{{"", "zero full "}, {"1:5", "full "}, {"1:7", "zero "}, {"1:5,1:7", ""}, {"", "zero full "}} {
				g, err := h.Create("devices", Limits{DeniedDevices: job[0]})
				if err != nil {
					t.Fatal(err)
				}
				got, _ := run(t, g, `for d in zero full; do head -c1 /dev/$d >/dev/null 2>&1 && printf "$d "; done`)
				if got != job[1] {
					t.Errorf("denied %q: opened %q, want %q", job[0], got, job[1])
				}
				if err := g.Remove(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func TestDeviceFilterComparesKindMajorAndMinor(t *testing.T) {
	var many strings.Builder // a large node with partitioned GPUs
	for minor := range 500 {
		fmt.Fprintf(&many, "%d:%d,", 195+minor%3, minor)
	}
	for name, h := range hosts(t) {
		t.Run(name, func(t *testing.T) {
			g, err := h.Create("numbers", Limits{DeniedDevices: many.String() + "4095:1048575,1:5"})
			if err != nil {
				t.Fatal(err)
			}
			got, _ := run(t, g, `cd "`+t.TempDir()+`" && for d in 'c 1 5' 'b 1 5' 'c 2 5' 'c 1 7' 'c 196 499' 'c 4095 1048575'; do
				mknod "$d" $d && printf "$d,"; done`)
			if err := g.Remove(); err != nil || got != "b 1 5,c 2 5,c 1 7," {
				t.Errorf("created %q (%v)", got, err)
			}
		})
	}
}

func FuzzParseDevices(f *testing.F) {
	f.Add("195:0,226:128")
	f.Fuzz(func(t *testing.T, list string) {
		devices, _ := parseDevices(list)
		for _, d := range devices {
			if min(d.major, d.minor) < 0 {
				t.Errorf("%q gives %s", list, d.rule())
			}
		}
	})
}
