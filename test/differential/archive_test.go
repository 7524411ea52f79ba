package differential

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

var archive = flag.String("archive", "", "the `file` of make release that TestArchive unpacks")

// TestArchive runs a job, a Lua rule and an assessment of a real Slurm from a release's archive alone.
func TestArchive(t *testing.T) {
	if *archive == "" {
		testenv.Optional(t, "-archive: run make test-release")
	}
	player, err := filepath.Abs("testdata/archive.sh")
	must(t, err)
	s := &scenario{Settings: []string{readFile(t, "testdata/move/site.conf")}}
	dir := prepare(t, s)
	defer os.RemoveAll(dir)
	runScript(t, dir, "slurm", s, slurmRoot(t), "PLAYER="+player, "ROWEL="+testenv.Binary(t), "ARCHIVE="+*archive)
}
