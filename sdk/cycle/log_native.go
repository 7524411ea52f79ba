//go:build !wasip1

package cycle

import (
	"fmt"
	"os"
)

// Log writes one line to the host's log, at one of the log levels of package abi.
func Log(level int32, line string) { fmt.Fprintf(os.Stderr, "plugin log %d: %s\n", level, line) }
