package cgroup

import (
	"slices"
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

func FuzzDeviceRules(f *testing.F) {
	f.Add("195:0,226:128")
	f.Fuzz(func(t *testing.T, list string) {
		rules, _ := deviceRules(list, false)
		for _, rule := range rules {
			if rule.Allow || slices.Min([]int64{*rule.Major, *rule.Minor}) < 0 {
				t.Errorf("%q gives a wildcard or allows", list)
			}
		}
	})
}
