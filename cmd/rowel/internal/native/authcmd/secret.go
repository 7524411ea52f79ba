package authcmd

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// ReadSecret reads one line of standard input, without echo on a terminal. Secrets are never passed as arguments,
// which other users can see.
func ReadSecret(c *cli.Context, what string) (string, error) {
	if file, ok := c.App.Reader.(*os.File); ok && view.IsTerminal(file) {
		defer disableEcho(int(file.Fd()))()
		fmt.Fprintf(c.App.ErrWriter, "%s: ", what)
		defer fmt.Fprintln(c.App.ErrWriter)
	}
	line, err := bufio.NewReader(io.LimitReader(c.App.Reader, 16<<10)).ReadString('\n')
	if line = strings.TrimSpace(line); line == "" {
		return "",
			core.Errorf(core.Invalid, "%s: missing %s on standard input: %v", command.Name(c), strings.ToLower(what), err)
	}
	return line, nil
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
