package notation

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Day is 24 hours: no day here has another length.
const Day = 24 * time.Hour

// ParseTimeLimit reads a time limit as sbatch --time does: "minutes", "m:s", "h:m:s",
// "d-", "d-h", "d-h:m" or "d-h:m:s". It also reads units, as in "2h" or "1d12h30m".
// "UNLIMITED", "INFINITE" and zero mean core.Unlimited.
// What is too long for core.MaxTimeLimit is refused here, before it can overflow.
func ParseTimeLimit(text string) (time.Duration, error) {
	if strings.EqualFold(text, "UNLIMITED") || strings.EqualFold(text, "INFINITE") {
		return core.Unlimited, nil
	}
	bad := func(what string) error {
		return fmt.Errorf("invalid time limit %.80q (%s): use minutes, M:S, H:M:S, D-H, D-H:M, D-H:M:S, units as in 1h30m, or UNLIMITED", text, what)
	}
	if strings.HasPrefix(text, "-") {
		return 0, bad("negative")
	}
	if strings.ContainsAny(text, "dhms") {
		limit, err := addNamedUnits(text)
		if err != nil {
			return 0, bad(err.Error())
		}
		return limit, nil
	}
	days, clock, hasDays := strings.Cut(text, "-")
	if !hasDays {
		days, clock = "0", text
	} else if clock == "" {
		clock = "0"
	}
	fields := strings.Split(clock, ":")
	if len(fields) > 3 {
		return 0, bad("too many colons")
	}
	limit, err := addUnits(0, days, Day)
	if err != nil {
		return 0, bad(err.Error())
	}
	for i, unit := range clockUnits(len(fields), hasDays) {
		if limit, err = addUnits(limit, fields[i], unit); err != nil {
			return 0, bad(err.Error())
		}
	}
	return limit, nil
}

// addNamedUnits reads whole numbers of days, hours, minutes and seconds, in that order.
func addNamedUnits(text string) (sum time.Duration, err error) {
	for i, unit := range []time.Duration{Day, time.Hour, time.Minute, time.Second} {
		if digits, rest, found := strings.Cut(text, "dhms"[i:i+1]); found {
			if sum, err = addUnits(sum, digits, unit); err != nil {
				return 0, err
			}
			text = rest
		}
	}
	if text != "" {
		return 0, fmt.Errorf("bad format")
	}
	return sum, nil
}

// clockUnits says what the fields between colons count. The first one is hours after
// "days-", and otherwise whatever makes the last of two or three seconds.
func clockUnits(fields int, afterDays bool) []time.Duration {
	hms := []time.Duration{time.Hour, time.Minute, time.Second}
	switch {
	case afterDays:
		return hms[:fields]
	case fields == 1:
		return []time.Duration{time.Minute}
	}
	return hms[3-fields:]
}

func addUnits(sum time.Duration, digits string, unit time.Duration) (time.Duration, error) {
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return 0, fmt.Errorf("bad format")
	}
	if n > uint64(core.MaxTimeLimit/unit) {
		return 0, fmt.Errorf("longer than ten years")
	}
	if sum += time.Duration(n) * unit; sum > core.MaxTimeLimit {
		return 0, fmt.Errorf("longer than ten years")
	}
	return sum, nil
}
