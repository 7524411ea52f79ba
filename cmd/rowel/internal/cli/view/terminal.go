package view

import (
	"io"
	"os"

	"golang.org/x/term"
)

// IsTerminal reports whether a stream is a terminal. Other character devices, such as /dev/null, are not.
func IsTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// TerminalRows returns the height of the terminal w, or a default if w is not one.
func TerminalRows(w io.Writer) int {
	if file, ok := w.(*os.File); ok {
		if _, rows, err := term.GetSize(int(file.Fd())); err == nil && rows > 0 {
			return rows
		}
	}
	return defaultRows
}

// defaultRows is the page height without a terminal.
const defaultRows = 50
