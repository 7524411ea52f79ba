package db

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

// U+1FAE9 is newer than the Unicode of release 0.6.0, whose controllers compute this digest.
func TestDigestDoesNotDependOnTheVersionOfUnicode(t *testing.T) {
	var state State
	state.Backup = core.BackupStatus{FailedOn: "\U0001FAE9", Failure: "\U0001FAE9"}
	if got := state.Digest().String(); got != "5620f8d58017d189" {
		t.Errorf("got %s", got)
	}
}
