package differential

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

var (
	assessor   = flag.String("assessor", "", "the rowel `binary` that TestRecordAssessment runs")
	assessment = flag.String("assessment", "", "the `directory` to which TestRecordAssessment copies its output")
)

// TestRecordAssessment assesses a real Slurm for a fixture of test/compat, which runs it.
func TestRecordAssessment(t *testing.T) {
	if *assessor == "" {
		testenv.Optional(t, "-assessor: run make compat TESTFLAGS=-update")
	}
	player, err := filepath.Abs("testdata/assessment.sh")
	must(t, err)
	s := &scenario{Settings: []string{readFile(t, "testdata/move/site.conf")}}
	dir := prepare(t, s)
	defer os.RemoveAll(dir)
	runScript(t, dir, "slurm", s, slurmRoot(t), "PLAYER="+player, "ROWEL="+*assessor)
	must(t, os.CopyFS(*assessment, os.DirFS(dir+"/work/rowel-assessment")))
}
