package topology

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/parts"
	part "github.com/rowelhq/rowel/sdk/parts/topology"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestHoldAgreesWithThePolicy(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for round := range 3000 {
		b := Blocks{Outside: max(0, random.IntN(8)-4)}
		var text strings.Builder
		total := 0
		for block := range 1 + random.IntN(6) {
			count := random.IntN(6)
			fmt.Fprintf(&text, "BlockName=b%d Nodes=x%d", block, block)
			for range count {
				fmt.Fprint(&text, ",n", total)
				total++
			}
			text.WriteString("\n")
			b.Counts = append(b.Counts, count)
		}
		if sizes := random.IntN(4); sizes > 0 {
			b.sizes = [][]uint32{{4}, {2, 4, 8}, {3, 12}}[sizes-1]
			fmt.Fprintln(&text, "BlockSizes="+strings.Join(strings.Fields(strings.Trim(fmt.Sprint(b.sizes), "[]")), ","))
		}
		if total+b.Outside == 0 {
			continue
		}
		r, hints := Request{Nodes: 1 + random.IntN(total+b.Outside)}, map[string]string{}
		if random.IntN(2) == 0 {
			r.Segment, r.Spread = 1+random.IntN(3), random.IntN(3) == 0
			hints[core.HintSegment] = strconv.Itoa(r.Segment)
		}
		if r.Spread {
			hints[core.HintSpreadSegments] = "1"
		}
		c := sdktest.New().Nodes(total+b.Outside, 1, 0).Data(new(abi.Data).PutFeed(part.Feed, []byte(text.String()), sdktest.Now))
		result := sdktest.Propose(t, c.Queue(sdktest.Job{ID: 1, Nodes: uint32(r.Nodes), Hints: hints}), parts.Policy(sdk.Info{}, part.Part()), "{}")
		if _, holds := b.Hold(r); holds != (len(result.Started()) == 1) {
			t.Fatalf("round %d: Hold says %t of %+v on %+v, and the policy does not", round, holds, r, b)
		}
	}
}
