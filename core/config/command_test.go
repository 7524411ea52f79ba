package config

import (
	"strings"
	"testing"
)

func TestInvalidCommands(t *testing.T) {
	const argv = "argv = [\"/bin/true\"]\n"
	for body, want := range map[string]string{
		``:                           "command.a.argv",
		`argv = ["nhc"]`:             "absolute path",
		argv + `timeout = "0s"`:      "command.a.timeout",
		argv + `max_output = "1GiB"`: "command.a.max_output",
		argv + `env = {"A=B" = "c"}`: "invalid variable name",
		argv + "}\ncommand \"a\" {":  "duplicate block",
	} {
		if _, err := Parse("config.hcl", []byte("command \"a\" {\n"+body+"\n}\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", body, err, want)
		}
	}
}
