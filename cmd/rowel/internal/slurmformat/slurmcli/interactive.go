package slurmcli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// Input returns a reader of standard input whose buffer holds the longest line that Interact accepts.
func Input(c *cli.Context) *bufio.Reader {
	return bufio.NewReaderSize(c.App.Reader, bufio.MaxScanTokenSize)
}

// Interact runs one request for each line of input; the name of one of switches sets that flag.
// It continues after an error, and then exits with code 1.
func Interact(c *cli.Context, input *bufio.Reader, switches string, run func(words []string) error) error {
	prompt, code := view.IsTerminal(c.App.Reader), core.ExitOK
	var previous []string
	for {
		if prompt {
			fmt.Fprint(c.App.Writer, c.Command.Name+": ")
		}
		line, tooLong, err := input.ReadLine()
		switch {
		case err == io.EOF:
			return command.ExitWith(code)
		case err != nil:
			return err
		case tooLong:
			return command.UsageErrorf("%s: line too long: the limit is %d bytes", c.Command.Name, input.Size())
		}
		words, err := shellwords.Split(string(line), false)
		if err != nil {
			err = command.UsageErrorf("%s: %v in %.80q", c.Command.Name, err, line)
		}
		if len(words) == 1 && words[0] == "!!" {
			words = previous
		}
		if len(words) > 0 {
			previous = words
			switch word := strings.ToLower(words[0]); {
			case word == "exit" || word == "quit":
				return command.ExitWith(code)
			case slices.Contains(strings.Fields(switches), word):
				err = c.Set(word, "true")
			default:
				err = run(words)
			}
		}
		if err != nil {
			code = core.ExitFailure
			if exit := (*command.ExitError)(nil); !errors.As(err, &exit) || exit.Err != nil {
				command.Warn(c.App.ErrWriter, err.Error())
			}
		}
	}
}
