package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/rowelhq/rowel/core"
)

// leastGuideScripts is how many of the scripts must run, whatever else is refused.
const leastGuideScripts = 60

// TestBatchScriptsThatGuidesTeach runs every script of testdata/guides.txtar to its end, by
// Slurm's names, on three nodes. A script checks for itself what it was given, and fails if
// that is wrong. What the cluster does not act on yet must be refused by name.
func TestBatchScriptsThatGuidesTeach(t *testing.T) {
	t.Parallel()
	archive, err := txtar.ParseFile("../testdata/guides.txtar")
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 1, "")
	for _, name := range []string{"n1", "n2", "n3"} {
		c.addAgent(name, 4, "gres = \"gpu:a100:2\"\nlabels = { threads_per_core = \"1\" }")
	}
	features := writeFile(t, c.dir, "spec.hcl", "partition \"main\" { default = true }\nnode \"n[1-2]\" { features = [\"fast\"] }\n", 0o644)
	if _, stderr, code := cli(t, c, "", "apply", "--yes", features); code != 0 {
		t.Fatalf("apply: exit %d: %s", code, stderr)
	}
	bin := filepath.Join(c.dir, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(rowel, "slurm-links", bin).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	environment := append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","), "PATH="+bin+":"+os.Getenv("PATH"), "FROM_THE_LOGIN_NODE=yes")

	submitted := map[string]core.JobID{}
	for _, file := range archive.Files {
		script := writeFile(t, c.dir, file.Name, string(file.Data), 0o644)
		sbatch := exec.Command(filepath.Join(bin, "sbatch"), append([]string{"--parsable"}, guideArguments(string(file.Data), script)...)...)
		sbatch.Dir, sbatch.Env = c.dir, environment
		var told strings.Builder
		sbatch.Stderr = &told
		out, err := sbatch.Output()
		id, _ := strconv.ParseUint(strings.TrimSpace(string(out)), 10, 64)
		switch {
		case err == nil && id > 0:
			submitted[file.Name] = core.JobID(id)
		case !strings.Contains(told.String(), "is not supported: "):
			t.Errorf("%s was refused: %s", file.Name, told.String())
		}
	}
	if len(submitted) < leastGuideScripts {
		t.Errorf("%d of %d scripts could be submitted, want %d", len(submitted), len(archive.Files), leastGuideScripts)
	}
	ctx, cancel := timeout(t, hangTimeout)
	defer cancel()
	for name, id := range submitted {
		jobs, err := c.client.Wait(ctx, core.JobRef{ID: id})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, job := range jobs {
			if job.State != core.JobCompleted {
				output, _, _ := cli(t, c, "", "logs", job.DisplayID())
				t.Errorf("%s: job %s ended as %s, exit code %d, %s %s\n%s", name, job.DisplayID(), job.State, job.ExitCode, job.Reason, job.Message, output)
			}
		}
	}
}

// guideArguments are what follows "# sbatch" in a script, which is this.sh there.
func guideArguments(script, path string) []string {
	_, line, found := strings.Cut(script, "\n# sbatch ")
	if !found {
		return []string{path}
	}
	line, _, _ = strings.Cut(line, "\n")
	words := strings.Fields(line)
	for i, word := range words {
		if word == "this.sh" {
			words[i] = path
		}
	}
	return words
}
