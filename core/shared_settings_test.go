package core

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func publishAll(t *testing.T, texts ...string) (s SharedSettings) {
	t.Helper()
	for _, text := range texts {
		var err error
		if s, err = s.After(PublishSettings{Seen: s.Version, Text: text, Rollback: text == "back"}, time.Time{}); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestRollbacksGoFurtherBackAndMakeNewVersions(t *testing.T) {
	for steps, want := range map[string]string{
		"a":                       "1 a []",
		"a b c":                   "3 c [b a]",
		"a b c back":              "4 b [a]",
		"a b back c":              "4 c [a]",
		"a b c back back":         "5 a []",
		"0 1 2 3 4 5 6 7 8 9 x y": "12 y [x 9 8 7 6 5 4 3 2 1]",
	} {
		s := publishAll(t, strings.Fields(steps)...)
		if got := fmt.Sprint(s.Version, " ", s.Text, " ", s.Earlier); got != want {
			t.Errorf("%s: got %q, want %q", steps, got, want)
		}
	}
	largest := strings.Repeat("#", MaxSharedSettingsBytes)
	if s := publishAll(t, "a", largest, "b"); len(s.Earlier) != 1 || s.Earlier[0] != largest {
		t.Errorf("%d earlier texts are kept beside the largest", len(s.Earlier))
	}
}

func TestRefusedSettingsChangeNothing(t *testing.T) {
	first := publishAll(t, "a")
	for want, c := range map[Code]PublishSettings{
		"settings_changed":    {Text: "b"},
		"settings_no_earlier": {Seen: 1, Rollback: true},
		"settings_too_large":  {Seen: 1, Text: strings.Repeat("#", MaxSharedSettingsBytes+1)},
	} {
		if next, err := first.After(c, time.Time{}); MessageOf(err).Code() != want || next.Version != 1 || next.Text != "a" {
			t.Errorf("%s: version %d, %v", want, next.Version, err)
		}
	}
}
