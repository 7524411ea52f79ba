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

var move = flag.String("move", "queue", "move the sites of this `pattern` from a real Slurm")

// TestMove runs each testdata/move/NAME.sh beside a running Slurm, whose site is NAME.conf or else site.conf.
func TestMove(t *testing.T) {
	testenv.Slow(t)
	scripts, err := filepath.Glob("testdata/move/" + *move + ".sh")
	if len(scripts) == 0 {
		t.Fatal("no script:", err)
	}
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
			runScript(t, dir, "slurm", s, slurmRoot(t), "PLAYER="+player, "ROWEL="+testenv.Binary(t))
		})
	}
}
