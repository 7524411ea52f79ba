package step

import (
	"fmt"
	"strings"
	"testing"
)

const plan = "# a comment\n4-6 hostname\n\n1,7\techo task:%t \\\n  '%t  x' a\\ b 5%\n0,2-3 echo offset:%o\n* other %o\n"

func TestProgramsByRank(t *testing.T) {
	for _, text := range []string{plan, strings.ReplaceAll(plan, "\n", "\r\n"), strings.TrimSpace(plan)} {
		programs, err := ParsePrograms(text)
		if err != nil {
			t.Fatal(err)
		}
		for rank, want := range map[uint32]string{
			3: `["echo" "offset:2" "end"]`, 5: `["hostname" "end"]`, 7: `["echo" "task:7" "%t  x" "a b" "5%" "end"]`,
			9: `["other" "9" "end"]`,
		} {
			if argv, err := commandOf(programs, rank, []string{"end"}); fmt.Sprintf("%q", argv) != want {
				t.Errorf("task %d runs %q (%v), want %s", rank, argv, err, want)
			}
		}
		if all, listed := ProgramTasks(programs), ProgramTasks(programs[:3]); all != 0 || listed != 8 {
			t.Errorf("%d tasks with *, %d without", all, listed)
		}
	}
}

func TestInvalidProgramsAreRefusedWithTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"# only\n":       "no programs",
		"0 a\n1":         "line 2: \"1\" needs ranks and a program",
		"0 a\u00a0b":     "line 1: the program",
		"4-0 a":          "line 1: invalid ranks",
		"0-3 a\n\n2 b":   "line 3: task 2 already has a program",
		"* a\n0 b":       "line 2: the line with * must be the last",
		"0 a 'b":         "line 1: a single quote is not closed",
		"0-9999999999 a": "line 1: invalid ranks",
	} {
		if _, err := ParsePrograms(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func FuzzParsePrograms(f *testing.F) {
	f.Add(plan)
	f.Add("0 '' \\")
	f.Fuzz(func(t *testing.T, text string) {
		programs, _ := ParsePrograms(text)
		for i, program := range programs {
			if len(program.GetRanges()) == 0 {
				continue
			}
			rank := program.GetRanges()[0]
			if found, _ := programOf(programs, rank); found != i {
				t.Errorf("%q: task %d of program %d runs program %d", text, rank, i, found)
			}
			if argv, err := commandOf(programs, rank, nil); err != nil || argv[0] == "" {
				t.Errorf("%q: task %d runs %q (%v)", text, rank, argv, err)
			}
		}
	})
}
