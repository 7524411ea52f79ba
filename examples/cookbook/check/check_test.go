package check

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestExamples(t *testing.T) {
	const flap = "mlx5_core 0000:3b:00.0 eth2: Link down\nmlx5_core 0000:3b:00.0 eth2: Link up\n"
	for _, test := range []struct {
		check        sdk.Check
		output, want string
	}{
		{Bandwidth, "# Out of bounds values : 0 OK\n# Avg bus bandwidth    : 235.1 \n#\n", ""},
		{Bandwidth, "# Avg bus bandwidth    : 80.5 \n", "bus bandwidth is 80.5 GB/s, expected 230"},
		{Bandwidth, "", "tool printed no average bus bandwidth"},
		{LinkFlaps, strings.Repeat(flap, 2), ""},
		{LinkFlaps, strings.Repeat(flap, 3), "a link went down 3 times"},
	} {
		got := sdktest.Judge(t, test.check, "", abi.CheckRequest{
			Facts:    abi.Facts{Labels: map[string]string{"min_busbw": "230"}},
			Commands: []abi.CommandResult{{Name: "tool", Stdout: test.output}},
		})
		if got.Reason != test.want {
			t.Errorf("%s on %q: got %q, want %q", test.check.Name, test.output, got.Reason, test.want)
		}
	}
}
