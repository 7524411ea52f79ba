package queue

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/submitline"
	"github.com/rowelhq/rowel/core"
)

// printing is a Slurm whose every command prints one text.
func printing(text string) runner {
	return func(_ context.Context, _ string, out io.Writer, _ string, _ ...string) error {
		_, err := io.WriteString(out, text)
		return err
	}
}

func TestUnexpectedOutputIsAnError(t *testing.T) {
	_, err := readQueue(t.Context(), printing("a warning\n"))
	says(t, "squeue", err, "unexpected output")
	_, err = askEach(t.Context(), printing("a warning\n"), []string{"show job 1"})
	says(t, "scontrol", err, "unexpected output")
	halfRow := func(_ context.Context, _ string, out io.Writer, _ string, args ...string) error {
		_, err := io.WriteString(out, "1"+strings.TrimPrefix(args[4], "--delimiter="))
		return err
	}
	_, err = (&reader{run: halfRow, config: slurmlive.Settings{"accountingstoragetype": "slurmdbd"}}).account(t.Context(), []core.JobID{1}, "State")
	says(t, "sacct", err, "unexpected output")
}

func TestNamesByWhichScontrolShowsRecords(t *testing.T) {
	var asked []string
	run := func(_ context.Context, stdin string, _ io.Writer, _ string, _ ...string) error {
		for line := range strings.Lines(stdin) {
			if name, found := strings.CutPrefix(line, "show job "); found {
				asked = append(asked, strings.TrimSpace(name))
			}
		}
		return errors.New("no Slurm")
	}
	_, err := readDetails(t.Context(), run, nil)
	expect(t, "no record needs no command", err, nil)
	_, err = readDetails(t.Context(), run, []*record{
		plainRecord(), plainRecord("ArrayTaskID", "3"), plainRecord("ArrayTaskID", "4", "JobID", "2"), plainRecord("HetJobID", "1"),
	})
	expect(t, "names", fmt.Sprint(asked, err), "[1 1_3 2 1+0] no Slurm")
}

func TestControlGoesOnAfterAnError(t *testing.T) {
	var calls []string
	run := func(_ context.Context, stdin string, _ io.Writer, _ string, args ...string) error {
		calls = append(calls, fmt.Sprintf("%.10q%.5s", stdin, args))
		if len(calls) == 1 {
			return errors.New("the first")
		}
		return nil
	}
	err := control(t.Context(), run, [][]string{{"a", "b"}, {"c"}, {"two words"}, {strings.Repeat("x", 4000)}})
	expect(t, "plain, short lines share a process", fmt.Sprint(calls, err), `["a b\nc\n"[] ""[two w] ""[xxxxx]] the first`)
}

func TestScriptAndArgumentsOfASubmitLine(t *testing.T) {
	known := map[string]string{"job-name": "a b.sh", "comment": "since changed"}
	for _, c := range [][3]string{ // the line, the command, and the result
		{"sbatch /w/s.sh x", "/w/s.sh x", `/w/s.sh ["x"] []`},
		{"sbatch --comment=old s.sh", "/w/s.sh", `/w/s.sh [] ["old"]`},
		{"sbatch --hold --nice=5 s.sh", "/w/s.sh", `/w/s.sh [] ["" "5"]`},
		{"sbatch --comment a - b s.sh", "/w/s.sh", `/w/s.sh [] ["a - b"]`},
		{"sbatch --ntasks=2", "", ` [] ["2"]`},
		{"sbatch --ntasks=2", "/w/s.sh", "cannot find the script"},
		{"sbatch --ntasks", "", "needs a value"},
		{"sbatch -- other.sh", "/w/s.sh", "--"},
		{"sbatch  s.sh", "/w/", "cannot tell"},
		{"sbatch s.sh", "", "cannot tell"},
	} {
		line, err := submitline.Parse(c[0], c[1], known, nil, nil)
		if err != nil {
			says(t, c[0], err, c[2])
			continue
		}
		values := []string{}
		for _, s := range line.Components[0] {
			values = append(values, s.Value)
		}
		expect(t, c[0], fmt.Sprintf("%s %q %q", line.Script, line.Arguments, values), c[2])
	}
}

func TestProgramThatFailsIsAnError(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	_, err := Pending(t.Context(), &move.Run{Slurm: &slurmlive.Slurm{}})
	says(t, "no squeue", err, "run Slurm's squeue")
}
