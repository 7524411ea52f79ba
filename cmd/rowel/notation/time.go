// Package notation parses and formats times, durations, time limits and memory sizes in Slurm's syntax.
package notation

import (
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Elapsed writes a duration as squeue does: "0:05", "1:02:03", "2-03:04:05".
func Elapsed(d time.Duration) string {
	days, hours, minutes, seconds := splitDuration(d)
	switch {
	case d == 0: // every pending job
		return "0:00"
	case days > 0:
		return fmt.Sprintf("%d-%02d:%02d:%02d", days, hours, minutes, seconds)
	case hours > 0:
		return fmt.Sprintf("%d:%02d:%02d", hours, minutes, seconds)
	}
	return fmt.Sprintf("%d:%02d", minutes, seconds)
}

// Duration writes a duration as sacct does: "00:00:05", "2-03:04:05".
func Duration(d time.Duration) string {
	days, hours, minutes, seconds := splitDuration(d)
	if days > 0 {
		return fmt.Sprintf("%d-%02d:%02d:%02d", days, hours, minutes, seconds)
	}
	return fmt.Sprintf("%02d:%02d:%02d", hours, minutes, seconds)
}

func splitDuration(d time.Duration) (days, hours, minutes, seconds int64) {
	s := int64(max(d, 0) / time.Second)
	return s / 86400, s / 3600 % 24, s / 60 % 60, s % 60
}

// CPUTime writes a duration as sacct does for processors: "01:30.250", "1-02:03:04".
func CPUTime(d time.Duration) string {
	if d < time.Hour {
		return fmt.Sprintf("%02d:%02d.%03d", int(d.Minutes()), int(d.Seconds())%60, d.Milliseconds()%1000)
	}
	return Duration(d)
}

// TimeLimit writes a time limit as scontrol does.
func TimeLimit(d time.Duration) string {
	if d == core.Unlimited {
		return "UNLIMITED"
	}
	return Duration(d)
}

// Time writes a time as sacct does, in the local zone; what has not happened is
// "Unknown".
func Time(t time.Time) string {
	if t.IsZero() {
		return "Unknown"
	}
	return t.Local().Format("2006-01-02T15:04:05")
}
