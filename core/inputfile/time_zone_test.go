package inputfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestZoneNamesBecomeRules(t *testing.T) {
	const rule = "CET-1CEST,M3.5.0,M10.5.0/3"
	file := filepath.Join(t.TempDir(), "Atlantis")
	if err := os.WriteFile(file, []byte("TZif2\x00\n\x00\n"+rule+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TZDIR", filepath.Dir(file))
	for name, want := range map[string]string{"Atlantis": rule, rule: rule, "UTC": "", "Lemuria": "Lemuria", file: file} {
		if got := ZoneRuleOf(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	for zone, want := range map[string]string{":Atlantis": rule, file: rule, "JST-9": "JST-9", "": ""} {
		t.Setenv("TZ", zone)
		if got := LocalZoneRule(); got != want {
			t.Errorf("TZ=%s: got %q, want %q", zone, got, want)
		}
	}
}
