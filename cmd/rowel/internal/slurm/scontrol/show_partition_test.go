package scontrol

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
)

func TestListingsFollowTheOrderOfPartitions(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	c.Rowel("apply", "--yes", c.WriteFile("spec.hcl", `
		partition "part1" { default = true }
		partition "part2" { order = 2 }
		partition "part3" { order = 1 }`))
	const configured = "part3 part2 part1"
	for line, want := range map[string]string{
		"sinfo":                   configured,
		"sinfo -N":                configured,
		"sinfo -S #R":             configured,
		"sinfo -S P":              "part1 part2 part3",
		"scontrol show partition": configured,
		"scontrol show node":      configured,
	} {
		names := regexp.MustCompile(`part\d`).FindAllString(c.Rowel(strings.Fields(line)...), -1)
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
