package view

import (
	"fmt"
	"io"
	"strings"
)

// Details are the lines of one record in the format of scontrol show.
type Details []string

// Optional adds the line KEY=VALUE, unless the value is empty.
func (d *Details) Optional(key, value string) {
	if value != "" {
		*d = append(*d, key+"="+value)
	}
}

// Write prints the lines without control characters, and indents all but the first.
func (d *Details) Write(w io.Writer) error {
	for i, line := range *d {
		(*d)[i] = Printable(line)
	}
	_, err := fmt.Fprintln(w, strings.Join(*d, "\n   "))
	return err
}
