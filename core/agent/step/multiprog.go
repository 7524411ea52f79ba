package step

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// ParsePrograms reads the file of srun --multi-prog. Each line has ranks (such as 0,2-4, or * for all others), a
// program and its arguments. A line that ends with a backslash continues, and # begins a comment line.
func ParsePrograms(text string) (programs []*wire.TaskProgram, err error) {
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
	for i := 0; i < len(lines); i++ {
		number, line := i+1, strings.TrimSpace(lines[i])
		if line == "" || line[0] == '#' {
			continue
		}
		for continues(line) && i+1 < len(lines) {
			i++
			line = line[:len(line)-1] + strings.TrimRight(lines[i], " \t")
		}
		program, err := parseProgram(line)
		if err == nil {
			err = checkOverlap(programs, program)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		programs = append(programs, program)
	}
	if len(programs) == 0 {
		return nil, errors.New(`no programs: write lines such as "0-3 ./worker %t"`)
	}
	return programs, nil
}

func continues(line string) bool { return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1 }

func parseProgram(line string) (*wire.TaskProgram, error) {
	words, err := splitProgramLine(line)
	if err != nil {
		return nil, err
	}
	if len(words) < 2 || words[1] == "" {
		return nil, fmt.Errorf("%.80q needs ranks and a program, as in \"0-3 ./worker\"", line)
	}
	program := &wire.TaskProgram{Argv: words[1:]}
	if strings.ContainsRune(words[1], '\u00a0') {
		return nil, fmt.Errorf("the program %.80q has a no-break space: use a plain one", words[1])
	}
	if words[0] == "*" {
		return program, nil
	}
	for item := range strings.SplitSeq(words[0], ",") {
		from, to, isRange := strings.Cut(item, "-")
		if !isRange {
			to = from
		}
		first, err1 := strconv.ParseUint(from, 10, 32)
		last, err2 := strconv.ParseUint(to, 10, 32)
		if err1 != nil || err2 != nil || last < first || last >= core.MaxTasksPerJob {
			return nil, fmt.Errorf("invalid ranks %.80q: write numbers and ascending ranges such as 0,2-4, or *", words[0])
		}
		program.Ranges = append(program.Ranges, uint32(first), uint32(last))
	}
	return program, nil
}

// splitProgramLine splits at blanks. Single quotes and a backslash keep characters literal; in the result, a percent sign
// that is not part of %t or %o is doubled.
func splitProgramLine(line string) (words []string, err error) {
	var word []byte
	inWord, quoted := false, false
	for i := 0; i < len(line); i++ {
		c, literal := line[i], quoted
		switch {
		case c == '\'':
			quoted, inWord = !quoted, true
			continue
		case !quoted && (c == ' ' || c == '\t'):
			if inWord {
				words, word, inWord = append(words, string(word)), word[:0], false
			}
			continue
		case !quoted && c == '\\' && i+1 < len(line):
			i++
			c, literal = line[i], true
		}
		if c == '%' && (literal || !strings.HasPrefix(line[i:], "%t") && !strings.HasPrefix(line[i:], "%o")) {
			word = append(word, '%')
		}
		word, inWord = append(word, c), true
	}
	if quoted {
		return nil, errors.New("a single quote is not closed")
	}
	if inWord {
		words = append(words, string(word))
	}
	return words, nil
}

func checkOverlap(earlier []*wire.TaskProgram, next *wire.TaskProgram) error {
	for _, program := range earlier {
		if len(program.GetRanges()) == 0 {
			return errors.New("the line with * must be the last")
		}
		for a := range slices.Chunk(program.GetRanges(), 2) {
			for b := range slices.Chunk(next.GetRanges(), 2) {
				if a[0] <= b[1] && b[0] <= a[1] {
					return fmt.Errorf("task %d already has a program", max(a[0], b[0]))
				}
			}
		}
	}
	return nil
}

// ProgramTasks returns how many tasks the programs name: the highest rank plus one, or 0 if one of them takes any rank.
func ProgramTasks(programs []*wire.TaskProgram) (tasks uint32) {
	for _, program := range programs {
		if len(program.GetRanges()) == 0 {
			return 0
		}
		tasks = max(tasks, slices.Max(program.GetRanges())+1)
	}
	return tasks
}

// programOf returns the index of a rank's program, or -1, and the rank's offset among that program's ranks.
func programOf(programs []*wire.TaskProgram, rank uint32) (index int, offset uint32) {
	for i, program := range programs {
		if len(program.GetRanges()) == 0 {
			return i, rank
		}
		offset = 0
		for pair := range slices.Chunk(program.GetRanges(), 2) {
			first, last := pair[0], pair[len(pair)-1]
			if first <= rank && rank <= last {
				return i, offset + rank - first
			}
			offset += last - first + 1
		}
	}
	return -1, 0
}

// commandOf returns a rank's command, with the arguments from srun's command line at its end.
func commandOf(programs []*wire.TaskProgram, rank uint32, extra []string) (argv []string, err error) {
	i, offset := programOf(programs, rank)
	if i < 0 || len(programs[i].GetArgv()) == 0 {
		return nil, fmt.Errorf("the --multi-prog file has no program for task %d", rank)
	}
	symbols := strings.NewReplacer("%%", "%", "%t", fmt.Sprint(rank), "%o", fmt.Sprint(offset))
	for _, word := range programs[i].GetArgv() {
		argv = append(argv, symbols.Replace(word))
	}
	return append(argv, extra...), nil
}
