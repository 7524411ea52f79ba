package authcmd

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// maxSecretBytes bounds the text on standard input.
const maxSecretBytes = 16 << 10

// ReadSecret reads one line of standard input, without echo on a terminal. It skips comments, and in a file also blank
// lines. Secrets are never passed as arguments, which other users can see.
func ReadSecret(c *cli.Context, what string) (string, error) {
	from := inputfile.Text(c.App.Reader)
	terminal := terminalOf(c)
	if terminal != nil {
		from = terminal // the decoder would wait for more than an empty line
		defer disableEcho(int(terminal.Fd()))()
		fmt.Fprintf(c.App.ErrWriter, "%s: ", what)
		defer fmt.Fprintln(c.App.ErrWriter)
	}
	lines := bufio.NewScanner(io.LimitReader(from, maxSecretBytes))
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if line == "" && terminal != nil {
			break
		}
		if line != "" && !strings.HasPrefix(line, "#") {
			return line, nil
		}
	}
	return "", missingSecret(c, what, lines.Err())
}

// ReadSecretFile returns all of standard input, for a format with a parser of its own. On a terminal it is ReadSecret.
func ReadSecretFile(c *cli.Context, what string) (string, error) {
	if terminalOf(c) != nil {
		return ReadSecret(c, what)
	}
	text, err := io.ReadAll(io.LimitReader(inputfile.Text(c.App.Reader), maxSecretBytes))
	if err != nil || len(bytes.TrimSpace(text)) == 0 {
		return "", missingSecret(c, what, err)
	}
	return string(text), nil
}

// terminalOf returns standard input if that is a terminal, and else nil.
func terminalOf(c *cli.Context) *os.File {
	if file, ok := c.App.Reader.(*os.File); ok && view.IsTerminal(file) {
		return file
	}
	return nil
}

func missingSecret(c *cli.Context, what string, cause error) error {
	return core.Errorf(core.Invalid, "%s: missing %s on standard input: %v", command.Name(c), strings.ToLower(what), cmp.Or(cause, io.EOF))
}

// disableEcho hides typed input until restore is called. term.ReadPassword would ignore Ctrl-D.
func disableEcho(terminal int) (restore func()) {
	before, err := unix.IoctlGetTermios(terminal, unix.TCGETS)
	if err != nil {
		return func() {}
	}
	silent := *before
	silent.Lflag &^= unix.ECHO
	_ = unix.IoctlSetTermios(terminal, unix.TCSETS, &silent)
	return func() { _ = unix.IoctlSetTermios(terminal, unix.TCSETS, before) }
}
