// Package slurmconf parses the syntax of Slurm's configuration files and of sacctmgr's output. It knows where each
// setting was written, but not what it means; package slurmimport does.
package slurmconf

import (
	"fmt"
	"os"
	"strings"

	"github.com/rowelhq/rowel/core/inputfile"
)

// maxFileBytes leaves room for the dump of a site with 100,000 associations.
const maxFileBytes = 64 << 20

// Position is a line of a file, counted from 1.
type Position struct {
	File string
	Line int
}

// String returns FILE:LINE.
func (p Position) String() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Errorf returns an error that starts with the position.
func (p Position) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %w", p, fmt.Errorf(format, args...))
}

// Setting is one Key=Value. The key is spelled as in the file, and the value has no quotes.
type Setting struct {
	Position
	Key, Value string
}

// Name returns the key in lower case.
func (s *Setting) Name() string { return strings.ToLower(s.Key) }

// Record is the settings of one line and its continuation lines. It is never empty.
type Record []*Setting

// ReadText returns the text of a file, whose lines end in LF or CRLF.
func ReadText(path string) (string, error) {
	src, err := inputfile.ReadText(path, maxFileBytes)
	if err != nil {
		return "", err
	}
	if problem := inputfile.CheckLines(src); problem != nil {
		return "", Position{path, problem.Line}.Errorf("%s", problem.Text)
	}
	return string(src), nil
}

// RefusePipe returns an error for a named pipe, whose reader would wait for a writer without end.
func RefusePipe(path string) error {
	if info, err := os.Stat(path); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		return fmt.Errorf("%s is a named pipe: replace it with a file", path)
	}
	return nil
}

// CheckCharacters refuses the invisible characters and typographic quotes that word processors put into a text.
func CheckCharacters(at Position, text string) error {
	if problem := inputfile.CheckCharacters([]byte(text)); problem != nil {
		return at.Errorf("%s", problem.Text)
	}
	return nil
}

func isKey(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '_' && r != '.'
	})
}
