package slurmconf

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// ParseBilling parses the items of TRESBillingWeights. It also returns those that Rowel cannot bill.
func ParseBilling(items []string) (b core.Billing, others []string, valid bool) {
	for _, item := range items {
		name, text, _ := strings.Cut(strings.ToLower(item), "=")
		digits := strings.TrimRight(text, "kmgtp")
		weight, err := strconv.ParseFloat(digits, 64)
		if err != nil || !(weight >= 0) || len(text)-len(digits) > 1 {
			return b, others, false
		}
		power := 0 // the weight is for 1024 to this power of units; the unit of memory is MiB
		if suffix := text[len(digits):]; suffix != "" {
			power = 1 + strings.Index("kmgtp", suffix)
		} else if name == "mem" {
			power = 2
		}
		thousandths := func(power int) uint32 {
			return uint32(min(math.Round(math.Ldexp(weight*1000, -10*power)), math.MaxUint32))
		}
		switch name {
		case "cpu":
			b.CPU = thousandths(power)
		case "mem":
			b.GiB = thousandths(power - 3)
		case "gres/gpu":
			b.GPU = thousandths(power)
		case "gres/shard":
			b.Shard = thousandths(power)
		default:
			given, _, _ := strings.Cut(item, "=") // a type keeps its case
			weight, err := core.ParseGres(fmt.Sprintf("%s:%d", given[min(len("gres/"), len(given)):], thousandths(power)))
			if err != nil || !strings.HasPrefix(name, "gres/") {
				others = append(others, item)
			} else {
				b.Gres = b.Gres.Plus(weight)
			}
		}
	}
	return b, others, true
}
