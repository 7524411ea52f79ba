package kmsg

import (
	"hash/fnv"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The kernel's log is a ring buffer, so a noisy node loses its findings. A check therefore keeps their lines in its state,
// until the node boots or the log is cleared. Both a wrapped and a cleared log lack the earlier lines, but a wrapped one is full.

const (
	// leastBuffer is the smallest size that a kernel's buffer can have.
	leastBuffer = 4 << 10

	maxKept      = 32
	maxKeptBytes = 512 // of one line
)

// Log is the output of a command, together with the findings that have left it.
type Log struct {
	node    *abi.CheckRequest
	key     string
	text    string
	kept    string // lines
	ignored []string
}

// Open returns the log that a command has printed. The check must have the input abi.InputState.
func Open(node *abi.CheckRequest, command *abi.CommandResult, ignored []string) *Log {
	l := &Log{node: node, key: "log/" + command.Name, text: command.Stdout, ignored: ignored}
	heading, kept, _ := strings.Cut(string(node.Data.Get(l.key)), "\n")
	words := strings.Split(heading, " ") // the boot, the size of the log, and a hash of its last line
	if len(words) != 3 || words[0] != node.Facts.BootID {
		return l
	}
	if size, _ := strconv.Atoi(words[1]); !l.wasCleared(size, words[2]) {
		l.kept = kept
	}
	return l
}

func (l *Log) wasCleared(earlierSize int, earlierLast string) bool {
	if len(l.text) >= max(earlierSize/2, leastBuffer) {
		return false
	}
	for line := range strings.Lines(l.text) {
		if hashOf(line) == earlierLast {
			return false
		}
	}
	return true
}

func hashOf(line string) string {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(strings.TrimSpace(line))) // never fails
	return strconv.FormatUint(sum.Sum64(), 36)
}

// Lines returns the kept lines, and then those of the output.
func (l *Log) Lines() iter.Seq[Line] {
	return func(yield func(Line) bool) {
		for _, text := range []string{l.kept, l.text} {
			for line := range Lines(text, l.ignored) {
				if !yield(line) {
					return
				}
			}
		}
	}
}

// Keep replaces the kept lines by those of the present findings.
func (l *Log) Keep(findings []Finding) {
	if len(findings) == 0 {
		l.node.Data.Delete(l.key)
		return
	}
	text := strings.TrimSpace(l.text)
	last := text[strings.LastIndexByte(text, '\n')+1:]
	lines := []string{l.node.Facts.BootID + " " + strconv.Itoa(len(l.text)) + " " + hashOf(last)}
	for _, f := range findings[:min(len(findings), maxKept)] {
		lines = append(lines, strings.ToValidUTF8(f.Line[:min(len(f.Line), maxKeptBytes)], ""))
	}
	l.node.Data.Set(l.key, []byte(strings.Join(slices.Compact(lines), "\n")))
}
