package core

import (
	"strings"
	"time"
)

// Duration is a time.Duration whose text form omits zero components: "90s", "24h".
type Duration time.Duration

// String returns the duration's text form.
func (d Duration) String() string {
	text := time.Duration(d).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// MarshalText writes the duration as String does.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText parses a duration as time.ParseDuration does.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	if err != nil {
		return Refuse(Invalid, "duration_invalid", string(text))
	}
	*d = Duration(parsed)
	return nil
}
