package main

import "github.com/urfave/cli/v2"

func compatParse(app *cli.App, words []string) []string {
	line, err := parseCommandLine(app, words[1:])
	if err != nil {
		return nil
	}
	return line.words("rowel")
}
