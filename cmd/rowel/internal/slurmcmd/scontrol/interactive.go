package scontrol

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

// interact runs the requests on standard input. It continues after an error, and then exits with code 1.
func (s *session) interact() error {
	prompt := view.IsTerminal(s.App.Reader)
	code := core.ExitOK
	var previous []string
	for lines := bufio.NewScanner(s.App.Reader); ; {
		if prompt {
			fmt.Fprint(s.App.Writer, "scontrol: ")
		}
		if !lines.Scan() {
			return cmp.Or(lines.Err(), command.ExitWith(code))
		}
		words, err := splitWords(lines.Text())
		if len(words) == 1 && words[0] == "!!" {
			words = previous
		}
		if len(words) > 0 {
			previous = words
			switch word := strings.ToLower(words[0]); word {
			case "exit", "quit":
				return command.ExitWith(code)
			case "all", "details", "hide", "oneliner", "quiet", "verbose":
				err = s.Set(word, "true")
			default:
				err = s.run(words)
			}
		}
		if err != nil {
			code = core.ExitFailure
			if exit := (*command.ExitError)(nil); !errors.As(err, &exit) || exit.Err != nil {
				command.Warn(s.App.ErrWriter, err.Error())
			}
		}
	}
}

// splitWords splits a line at white space outside single and double quotes. # starts a comment.
func splitWords(line string) (words []string, _ error) {
	var word []rune
	var quote rune
	started := false
	for _, r := range line + " " {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word = append(word, r)
		case r == '"', r == '\'':
			quote, started = r, true
		case r == '#' && !started:
			return words, nil
		case !unicode.IsSpace(r):
			word, started = append(word, r), true
		case started:
			words, word, started = append(words, string(word)), nil, false
		}
	}
	if quote != 0 {
		return nil, usagef("unterminated %c quote in %.80q", quote, line)
	}
	return words, nil
}
