// Counter is an automation that counts ended jobs and runs a command for each, or breaks the rule that its
// configuration names.
package main

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

var (
	way   string
	calls int64
)

func init() {
	sdk.Register(sdk.Automation{
		Info:      sdk.Info{Name: "counter", Version: "0.0.1", ConfigSchema: `{"type":"object"}`},
		Configure: func(v json.Value) error { way = v.Get("way").Text(""); return nil },
		Inputs:    []string{abi.InputJobEnds, abi.InputState, "feed:note"},
		Grants:    []string{"command:log"},
		React:     react,
	})
}

func main() {}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	for _, e := range r.Events {
		if e.Kind != abi.EventEnded {
			r.Data.Set(e.Kind+"/"+e.Tag, []byte("seen"))
			continue
		}
		count, _ := strconv.Atoi(string(r.Data.Get("count")))
		tag, note := strconv.Itoa(count+1), string(r.Data.ReadFeed("note"))
		r.Data.Set("count", []byte(tag))
		answer.Do(abi.Action{Kind: abi.ActionRun, Command: "log", Tag: tag, Stdin: note})
		switch {
		case way == "trap" || note == "trap":
			panic("wrong on purpose")
		case way == "hold":
			answer.Do(abi.Action{Kind: abi.ActionHold, Job: e.Job.ID, Reason: "why not"})
		case way == "remember":
			calls++
			answer.Wake(r.Now + calls)
		}
	}
}
