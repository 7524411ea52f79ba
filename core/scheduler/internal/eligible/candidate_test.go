package eligible

import (
	"math"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestHugeAmountsFitTheirColumns(t *testing.T) {
	sitetest.Equal(t, "memory", []uint32{MiB(5), MiB(1 << 32)}, []uint32{5, math.MaxUint32})
	sitetest.Equal(t, "time limits", []uint32{Seconds(time.Minute), Seconds(1 << 32 * time.Second), Seconds(core.Unlimited)},
		[]uint32{60, math.MaxUint32 - 1, abi.NoLimit})
}
