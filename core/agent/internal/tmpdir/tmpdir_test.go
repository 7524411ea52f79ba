package tmpdir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core/internal/environ"
)

func TestMissingDirectoryIsCreatedOrReplaced(t *testing.T) {
	work := t.TempDir()
	if err := os.WriteFile(filepath.Join(work, "file"), nil, 0o700); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{
		work: work, work + "/new": work + "/new", "relative": "relative",
		work + "/no/parent": Shared, work + "/file": Shared, "": Shared,
	} {
		environment, err := Prepare([]string{"TMPDIR=" + dir, "A=b"}, work)
		if got := environ.Get(environment, "TMPDIR"); got != want || len(environment) != 2 || (err != nil) != (want == Shared) {
			t.Errorf("%q becomes %q: %v", dir, environment, err)
		}
	}
	for name, private := range map[string]bool{"new": true, "relative": true, "file": false, "no": false} {
		if IsPrivate(filepath.Join(work, name)) != private {
			t.Errorf("%s is a private directory: %v", name, !private)
		}
	}
}

func TestOnlyAForeignDirectoryIsInherited(t *testing.T) {
	for variable, want := range map[string]bool{"A=b": false, "TMPDIR=/tmp": false, "TMPDIR=/own": false, "TMPDIR=/x": true, "TMPDIR=": true} {
		if IsInherited([]string{"SLURM_TMPDIR=/own", variable}) != want {
			t.Errorf("%s is inherited: %v", variable, !want)
		}
	}
}
