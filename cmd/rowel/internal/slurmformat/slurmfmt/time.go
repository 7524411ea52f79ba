package slurmfmt

import (
	"os"
	"strings"
	"time"

	"github.com/ncruces/go-strftime"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
)

// TimeVariable selects the format of times: standard, relative or a strftime format.
const TimeVariable = "SLURM_TIME_FORMAT"

// Time formats t in the local zone according to SLURM_TIME_FORMAT. The zero time is "Unknown".
func Time(t, now time.Time) string {
	format := os.Getenv(TimeVariable)
	switch {
	case t.IsZero():
	case format == "relative":
		return t.Local().Format(relativeLayout(t.Local(), now.Local()))
	case strings.Contains(format, "%"):
		return strftime.Format(format, t.Local())
	}
	return notation.Time(t)
}

// ValidTimeFormat reports whether Time understands a value of SLURM_TIME_FORMAT. It prints others as standard.
func ValidTimeFormat(format string) bool {
	return format == "" || format == "standard" || format == "relative" || strings.Contains(format, "%")
}

func relativeLayout(t, now time.Time) string {
	day := func(t time.Time) int64 {
		return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC).Unix() / 86400
	}
	switch days := day(t) - day(now); {
	case days == 0:
		return "15:04:05"
	case days == -1:
		return "Ystday 15:04"
	case days == 1:
		return "Tomorr 15:04"
	case t.Year() != now.Year():
		return "2 Jan 2006"
	case days > 1 && days < 7:
		return "Mon 15:04"
	}
	return "2 Jan 15:04"
}
