package scontrol

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/shellwords"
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
		words, err := shellwords.Split(lines.Text(), false)
		if err != nil {
			err = usagef("%v in %.80q", err, lines.Text())
		}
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
