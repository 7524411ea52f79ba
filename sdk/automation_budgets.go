package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

func readHolder(d *json.Decoder, h *abi.Holder) {
	d.Object(func(key string) {
		switch key {
		case "name":
			h.Name = d.Text()
		case "parent":
			h.Parent = d.Text()
		case "half_life_seconds":
			h.HalfLife = d.Int()
		case "budgeted":
			h.Budgeted = d.Bool()
		}
	})
}

func readBudget(d *json.Decoder, b *abi.Budget) {
	d.Object(func(key string) {
		switch key {
		case "holder":
			readHolder(d, &b.Holder)
		case "resource":
			b.Resource = d.Text()
		case "seconds":
			b.Seconds = d.Int()
		case "left":
			b.Left = d.Int()
		case "reserved":
			b.Reserved = d.Int()
		case "new":
			b.New = d.Bool()
		case "removed":
			b.Removed = d.Bool()
		}
	})
}

// readAmounts reads an object with holders, and with amounts under a name.
func readAmounts(d *json.Decoder, name string) (holders []abi.Holder, amounts map[string]float64) {
	d.Object(func(key string) {
		switch key {
		case "holders":
			d.Array(func() { readHolder(d, appendZero(&holders)) })
		case name:
			amounts = readValues(d)
		}
	})
	return holders, amounts
}
