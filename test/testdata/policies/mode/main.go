// A policy that behaves as its configuration says: like backfill, unless it is told to
// refuse the configuration, to start nothing, to trap always, to trap once a user has a job in the queue, or to trap for
// any job once a node has joined.
package main

import (
	"errors"
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
)

// version is set by the linker where a test needs several.
var version = "1.0.0"

const schema = `{"type": "object", "additionalProperties": false, "properties": {
	"idle": {"enum": ["silently", "explained"]},
	"refuse": {"type": "string"}, "trap": {"type": "boolean"}, "poison": {"type": "string"}, "note": {"type": "string"},
	"bad_node": {"type": "string"}}}`

var (
	trap    bool
	poison  string
	idle    string
	badNode string
)

func main() {}

func init() {
	sdk.Register(sdk.Policy{
		Info: sdk.Info{Name: "mode", Version: version, ConfigSchema: schema}, Configure: configure, Schedule: schedule,
		Inputs: []string{abi.InputJobs, abi.InputLoad},
	})
}

func configure(config json.Value) error {
	trap, poison = config.Get("trap").Bool(false), config.Get("poison").Text("")
	idle, badNode = config.Get("idle").Text(""), config.Get("bad_node").Text("")
	if why := config.Get("refuse").Text(""); why != "" {
		return errors.New(why)
	}
	return nil
}

func schedule(c *sdk.Cycle) {
	if trap {
		panic("told to")
	}
	for job := range c.Jobs.ID {
		if poison != "" && c.String(c.Jobs.User[job]) == poison {
			panic("poisoned by " + poison)
		}
	}
	if c.Jobs.Len() > 0 && slices.ContainsFunc(c.Nodes.Name, func(name uint32) bool { return c.String(name) == badNode }) {
		panic("confused by " + badNode)
	}
	switch idle {
	case "":
		backfill.EASY(c)
	case "explained":
		load := ", load measured"
		if slices.Contains(c.Nodes.Load, abi.Unmeasured) {
			load = ""
		}
		for job := range uint32(c.Jobs.Len()) {
			c.Defer(job, c.String(c.Jobs.Name[job])+" waits for "+c.Hint(job, "until")+load)
		}
	}
}
