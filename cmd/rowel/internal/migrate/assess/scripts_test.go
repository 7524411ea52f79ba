package assess

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
)

const sacctTitle = "Batch Script for 7\n--------------------\n"

func TestOnlyTheOptionsOfAScriptAreKept(t *testing.T) {
	for script, want := range map[string]string{
		"#!/bin/sh\necho SECRET\n#SBATCH -n2\n":                                  "",
		"#!/bin/sh\n# SECRET\n\n#SBATCH -n2 # SECRET\n##SBATCH -n3\nrun":         "-n2",
		"#!/bin/sh\r\n#SBATCH -J 'a b'\r\n#SBATCH hetjob\n#SBATCH -N1\n":         "-J 'a b' : -N1",
		"#!/bin/sh\n#SBATCH --export=A=SECRET --export B=SECRET --expo=C=SECRET": "--export=ALL --export ALL --expo=ALL",
		"#!/bin/sh\n#SBATCH -n1\n\n" + sacctTitle + "#!/bin/sh\n#SBATCH -n2\n":   "-n1",
	} {
		if got, found := directivesOf(sacctTitle + script); got != want || !found {
			t.Errorf("%q gives %q, want %q", script, got, want)
		}
	}
	for _, script := range []string{"NONE\n", "#!/bin/sh\n#SBATCH -J 'open\n", "#!/bin/sh\n" + strings.Repeat("#SBATCH -n1\n", 5000)} {
		if got, found := directivesOf(sacctTitle + script); found {
			t.Errorf("%.40q gives %.40q", script, got)
		}
	}
}

func FuzzDirectives(f *testing.F) {
	f.Add("#!/bin/sh\n#SBATCH -J 'a b' --export A=1 # c\n#SBATCH hetjob\n")
	f.Fuzz(func(t *testing.T, script string) {
		options, found := directivesOf(sacctTitle + script)
		if _, err := shellwords.Split(options, true); found && err != nil {
			t.Errorf("%q cannot be read back: %v", options, err)
		}
	})
}
