package importcmd_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

const smallSlurmConf = "SlurmctldHost=ctl\nNodeName=n[1-2] CPUs=4\nPartitionName=p Nodes=ALL Default=YES AllocNodes=login1\n"

func TestImportSlurmWritesFilesOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	conf, out := clitest.WriteFile(t, filepath.Join(dir, "slurm.conf"), smallSlurmConf), filepath.Join(dir, "out")
	agent := filepath.Join(out, "agent-n1.hcl")
	text := rowel.Run(t, "import", "slurm", dir, "-o", out).OK(t)
	saved, _ := os.ReadFile(filepath.Join(out, "report.txt"))
	if note := conf + ":3: AllocNodes=login1: not enforced"; !strings.Contains(text, note) || !strings.Contains(string(saved), note) ||
		!strings.Contains(text, agent+" for n[1-2]\n") || !strings.Contains(text, conf+": ReturnToService=0 (Slurm's default): ") {
		t.Errorf("output:\n%s\nreport.txt:\n%s", text, saved)
	}
	if loaded, err := config.Load(agent); err != nil || loaded.CheckAgent() != nil { // its certificates do not exist yet
		t.Errorf("%s is not valid for an agent: %v", agent, err)
	}

	clitest.WriteFile(t, agent, "# edited")
	rowel.Run(t, "import", "slurm", conf, "-o", out).Fails(t, core.ExitCannotOpen, "file exists")
	if kept, _ := os.ReadFile(agent); string(kept) != "# edited" {
		t.Errorf("the edited file was replaced by:\n%s", kept)
	}
	var told struct {
		Files []struct{ Path, Nodes string }
		Notes []struct {
			Kind, Key string
			Line      int
		}
	}
	err := json.Unmarshal([]byte(rowel.Run(t, "import", "slurm", conf, "-o", out, "--force", "--json").OK(t)), &told)
	if err != nil || len(told.Files) != 4 || told.Files[2].Nodes != "n[1-2]" || len(told.Notes) < 2 || told.Notes[0].Line != 3 ||
		told.Notes[1].Line != 0 {
		t.Errorf("JSON: %+v, %v", told, err)
	}
	rowel.Run(t, "import", "slurm", conf, "--gres", filepath.Join(dir, "absent")).Fails(t, core.ExitBadInput, "absent")
}

func TestImportKeepsOnlyASourceThatTheControllersWouldRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	conf, out := clitest.WriteFile(t, filepath.Join(dir, "slurm.conf"), smallSlurmConf), filepath.Join(dir, "out")
	rowel.Run(t, "import", "slurm", dir, "-o", out, "--keep-source", "--gres", conf).Fails(t, core.ExitUsage, "--gres conflicts with --keep-source")
	rowel.Run(t, "import", "slurm", dir, "-o", out, "--keep-source").OK(t)
	if loaded, err := config.Load(filepath.Join(out, "controller.hcl")); err != nil || loaded.Reconfigure.SlurmConf != conf {
		t.Errorf("controller.hcl has %+v: %v", loaded, err)
	}
	clitest.WriteFile(t, conf, "Colour=red\n"+smallSlurmConf)
	rowel.Run(t, "import", "slurm", dir, "-o", out, "--keep-source", "--force").Fails(t, core.ExitBadInput, conf+":1: unknown key Colour")
}
