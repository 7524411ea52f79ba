package comparison

import (
	"fmt"
	"testing"
)

func TestDurations(t *testing.T) {
	for seconds, want := range map[float64]string{
		0.04: "0 s", 0.05: "0.1 s", 9: "9 s", 9.96: "10 s", 119: "119 s", 120: "2.0 min", 7199: "120.0 min", 7200: "2.0 h",
		hours(71): "71.0 h", hours(72): "3.0 d", hours(-24 * 21): "-21.0 d",
	} {
		expect(t, fmt.Sprint(seconds), shortDuration(seconds), want)
	}
}
