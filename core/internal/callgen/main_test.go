package main

import (
	"strings"
	"testing"
)

func TestIncompleteOrContradictoryOptionIsRefused(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*call)
		want   string
	}{
		"a read":            {func(*call) {}, ""},
		"a write":           {func(c *call) { c.Route, c.Write = "LEADER", "REPLICATED" }, ""},
		"an upload":         {func(c *call) { c.Route, c.Write, c.Uploads = "CUSTOM", "REPLICATED", true }, ""},
		"no role":           {func(c *call) { c.Role = "" }, "needs the option"},
		"no route":          {func(c *call) { c.Route = "" }, "needs the option"},
		"no description":    {func(c *call) { c.Does = "" }, "needs the option"},
		"a routed upload":   {func(c *call) { c.Uploads = true }, "is an upload"},
		"a local write":     {func(c *call) { c.Route, c.Write = "LOCAL", "REPLICATED" }, "is a write"},
		"a streamed write":  {func(c *call) { c.Route, c.Write, c.Streams = "LEADER", "REPLICATED", true }, "is a write"},
		"an ordered stream": {func(c *call) { c.Route, c.Streams = "ORDERED_READ", true }, "only a read"},
	} {
		c := call{Service: "JobService", Name: "New", Does: "do it", Role: "USER", Route: "READ"}
		tc.change(&c)
		if err := c.validate(); (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
}
