package history

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestImportedLineHasNoValueOfASecretVariable(t *testing.T) {
	for line, want := range map[string]string{
		"sbatch --export=ALL,HF_TOKEN=x,LR=1 run.sh": "sbatch --export=ALL,HF_TOKEN,LR=1 run.sh",
		"srun --export API_KEY=x  tool KEY=1":        "srun --export API_KEY  tool KEY=1",
		"sbatch --export":                            "sbatch --export",
	} {
		r := row{layout: newLayout("SubmitLine"), cells: []string{line}}
		if got, _ := core.Columns(r.columns([]string{"SubmitLine"})).Get("SubmitLine"); got != want {
			t.Errorf("%s became %s", line, got)
		}
	}
}
