package notation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestParseTimeLimitReadsEveryFormOfSbatch(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"90":         90 * time.Minute,
		"1:30":       90 * time.Second,
		"2:00:05":    2*time.Hour + 5*time.Second,
		"1-0":        Day,
		"1-2":        26 * time.Hour,
		"1-2:30":     26*time.Hour + 30*time.Minute,
		"1-2:30:15":  26*time.Hour + 30*time.Minute + 15*time.Second,
		"0:90":       90 * time.Second,
		"0":          core.Unlimited,
		"0:00":       core.Unlimited,
		"UNLIMITED":  core.Unlimited,
		"infinite":   core.Unlimited,
		"3650-0":     core.MaxTimeLimit,
		"0-00:00:01": time.Second,
		"2h":         2 * time.Hour,
		"90m":        90 * time.Minute,
		"1d2h3m4s":   Day + 2*time.Hour + 3*time.Minute + 4*time.Second,
	} {
		got, err := ParseTimeLimit(text)
		if err != nil || got != want {
			t.Errorf("ParseTimeLimit(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestParseTimeLimitRefusesTheRest(t *testing.T) {
	for _, text := range []string{
		"", "-5", "-1-0", "1.5", "h", "1h2", "1m1h", "1h1h", "1.5h", "1:00h", "3651d", "1:2:3:4", "-", "1-2:3:4:5", ":", "1:", ":1", "1-2-3", " 5", "5 ", "+5",
		"3650-0:0:1", "99999999999999999999", "18446744073709551615", "9223372036854775807-0", "NaN",
	} {
		if got, err := ParseTimeLimit(text); err == nil {
			t.Errorf("ParseTimeLimit(%q) = %v, want an error", text, got)
		}
	}
}

func FuzzParseTimeLimit(f *testing.F) {
	for _, seed := range []string{"90", "1:30", "1-2:30:15", "UNLIMITED", "-5", "3650-0", "9223372036854775807", "1-:"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		limit, err := ParseTimeLimit(text)
		if err != nil {
			return
		}
		if limit < 0 || limit > core.MaxTimeLimit || limit%time.Second != 0 {
			t.Fatalf("ParseTimeLimit(%q) = %v", text, limit)
		}
		if again, err := ParseTimeLimit(TimeLimit(limit)); err != nil || again != limit {
			t.Fatalf("%q is %v, written %q, read as %v, %v", text, limit, TimeLimit(limit), again, err)
		}
	})
}
