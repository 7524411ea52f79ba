package abi

import (
	"strconv"
	"strings"
)

// InputCommands is the optional input of a check that reads CheckRequest.Commands.
const InputCommands = "commands"

// GrantCommandPrefix begins the grant to read the result of a command that the agent's configuration defines:
// "command:nhc". The agent runs it before each call of the check.
const GrantCommandPrefix = "command:"

// CommandResult is one run of a command.
type CommandResult struct {
	Name        string `json:"name"`
	ExitCode    int    `json:"exit_code"`       // -1 with an Error
	Error       string `json:"error,omitempty"` // it did not start, timed out, exceeded its output limit or was killed
	Stdout      string `json:"stdout,omitempty"`
	Stderr      string `json:"stderr,omitempty"`
	InvalidUTF8 bool   `json:"invalid_utf8,omitempty"` // bytes of the output were replaced by U+FFFD
	Drain       string `json:"drain,omitempty"`        // the reason, if it drained its node with scontrol
}

// Failure describes a failed run, with its last lines of output. It returns "" for exit code 0.
func (c *CommandResult) Failure() string {
	text := c.Error
	if text == "" {
		if c.ExitCode == 0 {
			return ""
		}
		text = "exit code " + strconv.Itoa(c.ExitCode)
	}
	if c.InvalidUTF8 {
		text += " (invalid UTF-8 in the output)"
	}
	for _, output := range []string{c.Stdout, c.Stderr} {
		output = strings.TrimSpace(output)
		if last := output[strings.LastIndexByte(output, '\n')+1:]; last != "" {
			text += ": " + strings.ToValidUTF8(last[:min(len(last), MaxSentence/4)], "")
		}
	}
	return c.Name + ": " + text
}
