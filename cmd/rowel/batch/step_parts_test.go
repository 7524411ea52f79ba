package batch

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestParseHetGroups(t *testing.T) {
	for text, want := range map[string]string{
		"1": "[1]", "4,0": "[0 4]", "[1,3-5]": "[1 3 4 5]", "0-1,1": "[0 1]", "127": "[127]",
		"": "[]", "128": "[]", "2-1": "[]", "-1": "[]", "1,": "[]", "[1": "[]", "a": "[]",
	} {
		if got, err := ParseHetGroups(text); fmt.Sprint(got) != want || (err != nil) != (want == "[]") {
			t.Errorf("%q gives %v (%v), want %s", text, got, err, want)
		}
	}
}

func FuzzParseHetGroups(f *testing.F) {
	f.Add("[0,2-4]")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseHetGroups(text)
		if err == nil && (len(got) == 0 || !slices.IsSorted(got) || got[len(got)-1] >= core.MaxComponents) {
			t.Errorf("%q gives %v", text, got)
		}
	})
}

func TestComponentEnvironmentHasOnlyThatComponentsRequest(t *testing.T) {
	job := strings.Fields(`SLURM_JOB_ID=7 SLURM_JOB_ID_HET_GROUP_1=8 SLURM_NTASKS=1 SLURM_NTASKS_HET_GROUP_0=1
		SLURM_NTASKS_HET_GROUP_1=4 SLURM_NTASKS_HET_GROUP_10=9 SLURM_GPUS=2 SLURM_GPUS_HET_GROUP_0=2 MY=a MY_HET_GROUP_1=b`)
	got := slices.DeleteFunc(ComponentEnvironment(job, 1), func(variable string) bool { return strings.Contains(variable, "_HET_") })
	if want := []string{"MY=a", "SLURM_JOB_ID=7", "SLURM_NTASKS=4"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
