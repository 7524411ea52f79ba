package notation

import (
	"testing"
	"time"
)

// Slurm 22.05 read --begin as the second column says on 17 December at 06:30.
func TestParseNextReadsWhatSbatchDoes(t *testing.T) {
	now := time.Date(2026, 12, 17, 6, 30, 23, 0, time.FixedZone("east", 3600))
	for text, want := range map[string]string{
		"16:00": "2026-12-17T16:00:00", "04:00": "2026-12-18T04:00:00", "4:30pm": "2026-12-17T16:30:00", "4:30 PM": "2026-12-17T16:30:00",
		"04:30AM": "2026-12-18T04:30:00", "12:30am": "2026-12-18T00:30:00", "20:00:30": "2026-12-17T20:00:30",
		"noon": "2026-12-17T12:00:00", "midnight": "2026-12-18T00:00:00", "fika": "2026-12-17T15:00:00", "teatime": "2026-12-17T16:00:00",
		"today": "2026-12-17T00:00:00", "tomorrow": "2026-12-18T00:00:00", "now": "2026-12-17T06:30:23", "now+90": "2026-12-17T06:31:53",
		"now+5minutes": "2026-12-17T06:35:23", "now + 2 hours": "2026-12-17T08:30:23", "now+1day": "2026-12-18T06:30:23", "now+1week": "2026-12-24T06:30:23",
		"now+1Hour": "2026-12-17T07:30:23", "now-5": "2026-12-17T06:30:18", "now-2weeks": "2026-12-03T06:30:23",
		"123126": "2026-12-31T00:00:00", "12/31/26": "2026-12-31T00:00:00", "12/31": "2026-12-31T00:00:00", "1/2": "2027-01-02T00:00:00",
		"12.31.26": "2026-12-31T00:00:00", "12.31": "2026-12-31T00:00:00", "1231": "2026-12-31T00:00:00",
		"2027-01-02": "2027-01-02T00:00:00", "2027-01-02T03:04": "2027-01-02T03:04:00", "2027-01-02T03:04:05": "2027-01-02T03:04:05",
		"2027-01-02 03:04": "2027-01-02T03:04:00", "12/31/26-10:00": "2026-12-31T10:00:00", "12/31-10:00": "2026-12-31T10:00:00",
		"12/31/26T10:00": "2026-12-31T10:00:00", "10:00 12/31": "2026-12-31T10:00:00", "1/2-10:00": "2027-01-02T10:00:00",
		"tomorrow 10:00": "2026-12-18T10:00:00", "tomorrowT10:00": "2026-12-18T10:00:00", "today 18:00": "2026-12-17T18:00:00",
	} {
		got, err := ParseNext(text, now)
		if err != nil || got.Format("2006-01-02T15:04:05") != want || got.Location() != now.Location() {
			t.Errorf("ParseNext(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestParsePointStaysInThePast(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"10:05":                time.Date(2026, 12, 1, 10, 5, 0, 0, time.UTC),
		"11/30":                time.Date(2026, 11, 30, 0, 0, 0, 0, time.UTC),
		"now-2hours":           now.Add(-2 * time.Hour),
		"2026-11-30T10:05:06Z": time.Date(2026, 11, 30, 10, 5, 6, 0, time.UTC),
	} {
		got, err := ParsePoint(text, now)
		if err != nil || !got.Equal(want) {
			t.Errorf("ParsePoint(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestParsePointRefusesTheRest(t *testing.T) {
	for _, text := range []string{
		"", " ", "yesterday", "now-", "now+", "now5", "now+2fortnights", "now+3d", "now-99999999999", "now-2147483647weeks",
		"2026-13-01", "25:00", "4pm", "12/31/2026", "2027-1-2", "noon noonish", "-", "T", "+1",
	} {
		if got, err := ParsePoint(text, time.Now()); err == nil {
			t.Errorf("ParsePoint(%q) = %v, want an error", text, got)
		}
	}
}

func FuzzParsePoint(f *testing.F) {
	for _, seed := range []string{"now+1hour", "12/31/26-10:00", "tomorrow 3:04 PM", "2027-01-02T03:04", "noon", "1.2", ":", "T:"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
		next, err := ParseNext(text, now)
		if again, errAgain := ParsePoint(text, now); (err == nil) != (errAgain == nil) || again.After(next) {
			t.Fatalf("%q: next is %v, %v; the point is %v, %v", text, next, err, again, errAgain)
		}
	})
}

func TestDateAndTimeOfDayCombineInAnyOrder(t *testing.T) {
	now := time.Date(2026, 7, 1, 9, 0, 0, 0, time.UTC)
	for _, text := range []string{"tomorrow-noon", "noon-tomorrow", "tomorrowT12:00", "2026-07-02Tnoon", "12:00 PM 7/2", "7/2/26-noon"} {
		if got, err := ParseNext(text, now); err != nil || !got.Equal(now.Add(27*time.Hour)) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"-", "afternoon", "2026-07-02T12:00-05:00"} {
		if got, err := ParseNext(text, now); err == nil {
			t.Errorf("%s: got %v", text, got)
		}
	}
}
