package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestWhichUsageDecays(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{
		Priority: core.PriorityRules{HalfLife: hours(1)}, Accounts: []core.Account{{Name: "physics"}},
		QOS: []core.QOS{{Name: "grant", NoDecay: true}, {Name: "normal"}},
	})
	for holder, want := range map[string]time.Duration{
		core.QOSHolder + "grant": 0, core.QOSHolder + "normal": time.Hour, core.AccountHolder + "physics": time.Hour,
	} {
		if got := rules.Holder(holder).HalfLife; got != want {
			t.Errorf("%s has the half-life %s, want %s", holder, got, want)
		}
	}
}

func TestWhichQOSAJobIsChargedTo(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{
		Partitions: []core.Partition{{Name: "cpu", Default: true}, {Name: "gpu", QOS: "part"}},
		QOS:        []core.QOS{{Name: "normal"}, {Name: "part"}, {Name: "over", OverridesPartition: true}},
	})
	for _, c := range []struct {
		partition, qos string
		want           []string
	}{
		{"cpu", "normal", []string{"normal"}},
		{"gpu", "normal", []string{"part", "normal"}},
		{"gpu", "over", []string{"over", "part"}},
		{"gpu", "part", []string{"part"}},
	} {
		var got []string
		for _, h := range rules.HoldersOf(ask(func(j *core.JobSpec) { j.Partition, j.QOS = c.partition, c.qos })) {
			if h.Parent == "" && h.Name != core.AccountHolder {
				got = append(got, h.Name[len(core.QOSHolder):])
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("in %s with %s: %v, want %v", c.partition, c.qos, got, c.want)
		}
	}
}

func TestWhatAJobCosts(t *testing.T) {
	byType := core.Billing{CPU: 1000, GPU: 2000, Gres: "gpu:a100:5000,nic:100"}
	for name, c := range map[string]struct {
		price core.Billing
		mode  string
		qos   core.QOS
		held  core.Gres // beside 3 CPUs
		want  uint64
	}{
		"CPUs by default":            {held: "gpu:a100:2", want: 3000},
		"a usage factor":             {qos: core.QOS{UsageFactor: 50}, want: 1500},
		"a free QOS":                 {qos: core.QOS{Free: true, UsageFactor: 50}, want: 0},
		"a type adds to all GPUs":    {price: byType, held: "gpu:a100:2", want: 17000},
		"another type does not":      {price: byType, held: "gpu:v100:2", want: 7000},
		"no type means every type":   {price: byType, held: "nic:fast:1,nic:slow:2", want: 3300},
		"the dearest resource":       {price: byType, mode: core.BillingMax, held: "gpu:a100:2", want: 10000},
		"the dearest, and all GRES ": {price: byType, mode: core.BillingMaxPlusGres, held: "gpu:a100:2", want: 17000},
	} {
		c.qos.Name = "normal"
		rules := rulesOf(t, core.ClusterSpec{Priority: core.PriorityRules{Billing: c.price, BillingMode: c.mode}, QOS: []core.QOS{c.qos}})
		if got := rules.Rate(ask(), &Demand{CPUs: 3, Gres: c.held}); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
