package differential

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

var move = flag.Bool("move", false, "move sites from a real Slurm")

// TestMove runs each testdata/move/NAME.sh beside a running Slurm, whose site is NAME.conf or else site.conf.
func TestMove(t *testing.T) {
	if !*move {
		return // "make test-migration" sets it
	}
	scripts, err := filepath.Glob("testdata/move/*.sh")
	must(t, err)
	for _, script := range scripts {
		name := strings.TrimSuffix(script, ".sh")
		t.Run(filepath.Base(name), func(t *testing.T) {
			t.Parallel()
			if _, err := os.Stat(name + ".conf"); err != nil {
				name = "testdata/move/site"
			}
			player, err := filepath.Abs(script)
			must(t, err)
			s := &scenario{Settings: []string{readFile(t, name+".conf")}}
			dir := prepare(t, s)
			defer os.RemoveAll(dir)
			testguest.LinkCodeCache(t, dir+"/ctl/cache")
			runScript(t, dir, "slurm", s, "TMPDIR=/run", "PLAYER="+player, "ROWEL="+testenv.Binary(t))
		})
	}
}
