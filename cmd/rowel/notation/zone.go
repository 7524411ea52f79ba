package notation

import (
	"strings"
	"time"
)

// Zone returns the time zone for a value of TZ that has POSIX's rules, such as JST-9 or CET-1CEST,M3.5.0,M10.5.0/3, which
// Go reads as UTC. For other values it returns time.Local.
func Zone(tz string) *time.Location {
	if !strings.ContainsAny(tz, "0123456789") || strings.ContainsAny(tz[:1], ":/") || strings.Contains(tz, "\n") {
		return time.Local
	}
	if _, err := time.LoadLocation(tz); err == nil {
		return time.Local
	}
	// A zone file (RFC 8536) without transitions ends with such rules. Both its parts have one type of local time, UTC.
	part := "TZif2" + strings.Repeat("\x00", 31) + "\x00\x00\x00\x01\x00\x00\x00\x04" + "\x00\x00\x00\x00\x00\x00UTC\x00"
	zone, err := time.LoadLocationFromTZData("Local", []byte(part+part+"\n"+tz+"\n"))
	if err != nil {
		return time.Local
	}
	return zone
}
