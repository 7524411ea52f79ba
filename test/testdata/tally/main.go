// Tally is a policy that counts its calls in its state, and notes each job that it starts. The first word of the feed
// "gate" selects its behaviour: "open" starts jobs, and others make the call fail after it has written.
package main

import (
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
)

var gate = sdk.FeedCache[string]{Parse: func(content []byte) (string, error) {
	word, _, _ := strings.Cut(string(content), " ")
	return word, nil
}}

func init() {
	sdk.Register(sdk.Policy{
		Info: sdk.Info{Name: "tally", Version: "1.0.0"}, Inputs: []string{"state", "feed:ga*"}, Schedule: schedule,
	})
}

func schedule(c *sdk.Cycle) {
	calls, _ := strconv.Atoi(string(c.Data.Get("calls")))
	c.Data.Set("calls", []byte(strconv.Itoa(calls+1)))
	switch word, _ := gate.Get(c.Data, "gate"); word {
	case "open":
		backfill.Schedule(c, backfill.Options{})
	case "third": // in the third call only
		if calls == 2 {
			panic("third call")
		}
	case "overflow":
		c.Data.Set("large", make([]byte, c.Data.Free()))
	case "long-key":
		c.Data.Set(strings.Repeat("k", abi.MaxKeySize+1), []byte{1})
	case "undeclared":
		c.Data.ReadFeed("secret")
	}
	for _, proposal := range c.Plan().Proposals {
		if proposal.Kind == abi.Start {
			c.Data.Set("job/"+strconv.FormatUint(c.Jobs.ID[proposal.Job], 10), []byte("started"))
		}
	}
	c.Data.Set("started", []byte(strings.Join(c.Data.Keys("job/"), " ")))
}

func main() {}
