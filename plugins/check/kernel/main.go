// Kernel is a health check that finds fatal faults of memory, CPUs, PCIe, adapters and disks in the kernel log.
package main

import (
	_ "embed"
	"strings"

	"github.com/rowelhq/rowel/plugins/internal/kmsg"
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
		Name: "kernel", Version: "0.2.0", ConfigSchema: schema,
		Description: "Drains nodes whose kernel log shows a fatal hardware or file system fault.",
	},
	Inputs:    []string{abi.InputCommands, abi.InputState},
	Configure: configure, OnFailure: abi.OnFailureKeep, Judge: judge, Closes: unreadableLogs,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings = v
	return nil
}

// maxQuote is the length to which a message is cut, so that a reason has room for several.
const maxQuote = 200

// unreadableLogs is no evidence of a broken node.
func unreadableLogs(node *abi.CheckRequest) string {
	var problems []string
	for _, c := range node.Commands {
		if failure := c.Failure(); failure != "" {
			problems = append(problems, failure)
		}
	}
	return strings.Join(problems, "; ")
}

// judge reads the output of each granted command as a kernel log.
func judge(node *abi.CheckRequest) string {
	rules := append([]kmsg.Rule{{Fault: "configured message", Patterns: settings.Get("messages").Texts()}}, fatalMessages...)
	var problems []string
	for _, c := range node.Commands {
		if c.Failure() != "" {
			continue
		}
		log := kmsg.Open(node, &c, settings.Get("ignore_messages").Texts())
		findings := kmsg.Find(log.Lines(), rules)
		log.Keep(findings)
		for _, f := range findings {
			quote := strings.ToValidUTF8(f.Line[:min(len(f.Line), maxQuote)], "")
			problems = append(problems, f.Fault+": "+quote)
		}
	}
	return strings.Join(problems, "; ")
}
