package notation

import (
	"testing"
	"time"
)

func TestZoneFollowsPOSIXRules(t *testing.T) {
	july := time.Date(2030, 7, 1, 0, 0, 0, 0, time.UTC)
	for tz, want := range map[string]string{
		"JST-9": "09:00", "<+0530>-5:30": "05:30", "CET-1CEST,M3.5.0,M10.5.0/3": "02:00", "nonsense,1": "00:00",
	} {
		if got := july.In(Zone(tz)).Format("15:04"); got != want {
			t.Errorf("TZ=%s gives %s, want %s", tz, got, want)
		}
	}
	if Zone("") != time.Local || Zone("Europe/Paris") != time.Local {
		t.Error("a name is not left to Go")
	}
}
