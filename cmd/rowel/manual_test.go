package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/test/testenv"
)

// TestCommandsManualIsMadeOfHelp keeps docs/reference/commands.md true.
func TestCommandsManualIsMadeOfHelp(t *testing.T) {
	const path = "../../docs/reference/commands.md"
	manual := commandsManual(t)
	testenv.Reference(t, path, manual)
}

var (
	connectionOptions = regexp.MustCompile(` +--address LIST .*\n +--retry-timeout TIME .*\n`)
	emptySection      = regexp.MustCompile(`\n(EXIT STATUS|OPTIONS)\n(\n|$)`)
)

func commandsManual(t *testing.T) string {
	app := newApp(nil)
	var list, help strings.Builder
	options := connectionOptions.FindString(rowel.Run(t, "--help", "queue").OK(t))
	list.WriteString(`# Commands

The output of ` + "`rowel COMMAND --help`" + ` for every command. [cli.md](../cli.md) covers addresses and exit codes, and
[json.md](json.md) the output of ` + "`--json`" + `. This page omits the common exit statuses 0, success, and 64, usage error.
Commands with the status "no controller is reachable or ready" also take these options, unless they list one of them:

` + "```text\n" + options + "```" + `

| command | purpose |
| --- | --- |
`)
	var add func(path []*cli.Command)
	add = func(path []*cli.Command) {
		c := path[len(path)-1]
		for _, sub := range c.Subcommands {
			add(append(path[:len(path):len(path)], sub))
		}
		if c.Hidden || len(c.Subcommands) > 0 {
			return
		}
		var words []string
		for _, c := range path {
			words = append(words, c.Name)
		}
		name := "rowel " + strings.Join(words, " ")
		fmt.Fprintf(&list, "| [%s](#%s) | %s |\n", strings.TrimPrefix(name, "rowel "), strings.ReplaceAll(name, " ", "-"), c.Usage)
		fmt.Fprintf(&help, "\n## %s\n\n```text\n", name)
		text := rowel.Run(t, append([]string{"--help"}, words...)...).OK(t)
		text = strings.TrimPrefix(text, name+" - "+c.Usage+"\n\n") // the heading and the list above say it
		text = strings.NewReplacer(options, "", "  0    success\n", "", "  64   usage error\n", "").Replace(text)
		help.WriteString(emptySection.ReplaceAllString(text, "$2") + "```\n")
	}
	for _, c := range app.Commands {
		add([]*cli.Command{c})
	}
	return list.String() + help.String()
}
