package batch

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

// directives returns what a script asks for, as "name=value" in order.
func directives(t *testing.T, script string) []string {
	t.Helper()
	settings, err := Directives([]byte(script))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range settings {
		got = append(got, s.Option.Name+"="+s.Value)
	}
	return got
}

func TestDirectivesReadsEveryWayToWriteAnOption(t *testing.T) {
	got := directives(t, `#!/bin/bash
#SBATCH --job-name=a --ntasks 4
# an ordinary comment

	# an indented one
##SBATCH --time=1
#SBATCH -c2 -N 3	-t=5
#SBATCH --comment="two words" -J 'it''s' --comment=back\ slash
#SBATCH --nice --nice=5 --wait # the rest is a comment --bogus
#SBATCH
#SBATCH --error=a#b
echo hello
#SBATCH --mem=1G
`)
	want := []string{
		"job-name=a", "ntasks=4", "cpus-per-task=2", "nodes=3", "time=5", "comment=two words", "job-name=its", "comment=back slash",
		"nice=100", "nice=5", "wait=", "error=a#b",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestDirectivesRefusesWhatItDoesNotUnderstand(t *testing.T) {
	for line, want := range map[string]string{
		"#SBATCH --bb=2":              "line 2: --bb is not supported: Rowel has no burst buffers",
		"#SBATCH packjob":             "line 2: too many components: the limit is 1",
		"#SBATCH -N1 hetjob -N2":      `line 2: unexpected "hetjob": begin each further component with a line`,
		"#SBATCH --exc=1":             `line 2: ambiguous option "--exc": use --exclusive or --exclude`,
		"#SBATCH -é":                  `line 2: unknown option "-é"`,
		"#SBATCH -":                   `line 2: unknown option "-"`,
		"#SBATCH job.out":             `line 2: unexpected argument "job.out": expected an option`,
		"#SBATCHnospace":              `line 2: unexpected argument "nospace": expected an option`,
		"#SBATCH --time":              "line 2: --time needs a value",
		"#SBATCH --wait=yes":          "line 2: --wait takes no value",
		"#SBATCH --wrap=ls":           "line 2: --wrap can only be given on the command line",
		"#SBATCH --comment=\"open":    `line 2: unterminated " quote`,
		"#SBATCH --comment=x\\":       "line 2: the line ends in a backslash",
		"#SBATCH --time=5\r":          "line 2 ends in a carriage return",
		"# fine\n#SBATCH -t 1 --nope": `line 3: unknown option "--nope"`,
	} {
		_, err := Directives([]byte("#!/bin/sh\n" + line + "\n"))
		if err == nil || !strings.Contains(err.Error(), want) || core.KindOf(err) != core.Invalid {
			t.Errorf("%q gave %v, want Invalid with %q", line, err, want)
		}
	}
}

func TestApplyTakesTheLastOfWhatIsRepeated(t *testing.T) {
	settings, err := Directives([]byte("#!/bin/sh\n#SBATCH -t 5 -n2\n#SBATCH --time=1:30\n"))
	if err != nil {
		t.Fatal(err)
	}
	r := New(time.Now())
	if err := r.Apply(settings); err != nil {
		t.Fatal(err)
	}
	if r.spec.TimeLimit != 90*time.Second || r.tasks != 2 {
		t.Errorf("got limit %v and %d tasks", r.spec.TimeLimit, r.tasks)
	}
}

func TestApplyRefusesBothKindsOfMemory(t *testing.T) {
	settings, err := Directives([]byte("#!/bin/sh\n#SBATCH --mem=1G --mem-per-cpu=1G\n"))
	if err != nil {
		t.Fatal(err)
	}
	if err := New(time.Now()).Apply(settings); err == nil {
		t.Error("both were accepted")
	}
}

func FuzzDirectives(f *testing.F) {
	for _, seed := range []string{
		"#!/bin/sh\n#SBATCH --time=5 -n 4\necho\n", "#SBATCH -J\"a b\" # c", "#SBATCH -\xff", "#SBATCH --comment='", "#SBATCH \\", "\r\n", "#SBATCH --nice",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		settings, err := Directives(script)
		if err != nil {
			if core.KindOf(err) != core.Invalid || !strings.HasPrefix(err.Error(), "line ") {
				t.Fatalf("error %v has no line or kind", err)
			}
			return
		}
		if len(settings) > 0 && !bytes.Contains(script, []byte(sbatchMagic)) {
			t.Fatal("options out of nothing")
		}
		for _, s := range settings {
			if !s.Option.At(InScript) {
				t.Fatalf("--%s came out of a script", s.Option.Name)
			}
		}
		if err := New(time.Now()).Apply(settings); err != nil && err.Error() == "" {
			t.Fatal("an error without words")
		}
	})
}
