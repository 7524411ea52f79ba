package testenv

import (
	"os"
	"testing"
)

// Reference compares a generated page with its file, or with ROWEL_UPDATE_REFERENCE set writes it.
func Reference(t testing.TB, path, page string) {
	t.Helper()
	if os.Getenv("ROWEL_UPDATE_REFERENCE") != "" {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if written, err := os.ReadFile(path); err != nil || string(written) != page {
		t.Errorf("%s is stale (%v): run make reference", path, err)
	}
}
