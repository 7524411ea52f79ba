package batch

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core"
)

func FuzzCommandLineIsReadBack(f *testing.F) {
	for _, seed := range []string{"", "-n4 --exclusive -J 'a b'", `--comment="it's #1" : -p gpu --hold`, "--export=ALL,A='x\ny' --qos=", "--nice :", "-x"} {
		f.Add(seed, "--it's : $x")
	}
	f.Fuzz(func(t *testing.T, options, argument string) {
		_, _ = ParseCommandLine("sbatch " + options)
		line, err := ParseOptions(options)
		if err != nil || !utf8.ValidString(argument) {
			return
		}
		line.Parts[len(line.Parts)-1].Operands = []string{"-", argument}
		back, err := ParseCommandLine(line.String())
		same := func(a, b LinePart) bool {
			return slices.Equal(a.Settings, b.Settings) && slices.Equal(a.Operands, b.Operands)
		}
		if err != nil || !slices.EqualFunc(line.Parts, back.Parts, same) {
			t.Errorf("%s became %s: %v", line, back, err)
		}
	})
}

func TestLongCommandLinesAreShortenedOrNotRecorded(t *testing.T) {
	long := strings.Repeat("x", core.MaxCommandLineBytes)
	for text, want := range map[string]string{"sbatch --hold --wrap=" + long: "sbatch --hold", "sbatch /run.sh " + long: ""} {
		if line, err := ParseCommandLine(text); err != nil || line.recorded() != want {
			t.Errorf("%.30s: recorded %.30q, %v", text, line.recorded(), err)
		}
	}
}

func TestRecordedLineHasNoValueOfASecretVariable(t *testing.T) {
	for text, want := range map[string]string{
		"sbatch --export=ALL,HF_TOKEN=x,LR=3e-4 run.sh":       "sbatch --export=ALL,HF_TOKEN,LR=3e-4 run.sh",
		`sbatch --export='PGPASSWORD="a,b c",N=1' run.sh`:     "sbatch --export=PGPASSWORD,N=1 run.sh",
		"sbatch --hold : --export=DB=pg://ann:x@db/db run.sh": "sbatch --hold : --export=DB run.sh",
		"sbatch --comment=TOKEN=x --export=NONE run.sh":       "sbatch --comment=TOKEN=x --export=NONE run.sh",
	} {
		line, err := ParseCommandLine(text)
		given := line.String()
		if got := line.recorded(); err != nil || got != want || line.String() != given {
			t.Errorf("%s: recorded %s, and left %s: %v", text, got, line, err)
		}
	}
}
