// Command is a health check that drains a node while a granted command fails or asks for a drain with scontrol.
package main

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings is the plugin's configuration.
var settings json.Value

var check = sdk.Check{
	Info: sdk.Info{
		Name: "command", Version: "0.2.4", ConfigSchema: schema,
		Description: "Drains nodes on which a program such as NHC fails.",
	},
	Inputs:    []string{abi.InputCommands},
	Configure: configure, OnFailure: abi.OnFailureKeep, Judge: judge,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings = v
	return nil
}

func judge(node *abi.CheckRequest) string {
	var problems []string
	for _, c := range node.Commands {
		switch {
		case c.Drain != "":
			problems = append(problems, c.Drain)
		case c.Error == "" && slices.Contains(settings.Get("ignore_exit_code").Texts(), c.Name):
		case c.Failure() != "":
			problems = append(problems, c.Failure())
		}
	}
	return strings.Join(problems, "; ")
}
