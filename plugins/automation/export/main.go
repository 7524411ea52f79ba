// Export is an automation that hands each finished job to the command "export" as a line of JSON, at least once.
package main

import (
	_ "embed"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

var settings struct {
	batch    int  // jobs in one run of the command
	attempts bool // also the attempts of jobs that are requeued
}

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "export", Version: "0.1.4", ConfigSchema: schema,
		Description: "Hands each finished job to a command as JSON.",
	},
	Inputs: []string{abi.InputJobEnds}, Grants: []string{"command:export"},
	Configure: configure, React: react,
}

func init() { sdk.Register(automation) }

func main() {}

func configure(v json.Value) error {
	settings.batch, settings.attempts = int(v.Get("max_batch").Int(100)), v.Get("attempts").Bool(false)
	return nil
}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	var lines []byte
	count := 0
	flush := func() {
		if count > 0 {
			answer.Do(abi.Action{Kind: abi.ActionRun, Command: "export", Stdin: string(lines), Retry: true, Split: true})
		}
		lines, count = lines[:0], 0
	}
	for _, e := range r.Events {
		if e.Kind == abi.EventEnded || e.Kind == abi.EventRequeued && settings.attempts {
			lines = append(append(lines, e.Job.JSON...), '\n')
			if count++; count == settings.batch {
				flush()
			}
		}
	}
	flush()
}
