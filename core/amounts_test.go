package core_test

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestAmountsAreCanonicalOrRefused(t *testing.T) {
	for text, want := range map[string]core.Amounts{
		"": "", "cpu=0": "cpu=0", "mem=4, gres/gpu:a100=0,billing=8,license/nx@db=1": "billing=8,gres/gpu:a100=0,license/nx@db=1,mem=4",
	} {
		if got, err := core.ParseAmounts(text); got != want || err != nil {
			t.Errorf("%q: got %q and %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"cpu", "cpu=", "cpu=-1", "cpu=1,cpu=2", "cpus=1", "gres/=1", "gres=1", "gres/a:b:c=1", "mem=1G", "cpu=9007199254740993"} {
		if got, err := core.ParseAmounts(text); core.KindOf(err) != core.Invalid {
			t.Errorf("%q: got %q and %v, want a refusal", text, got, err)
		}
	}
}

func TestMisplacedBoundsAreRefused(t *testing.T) {
	for at, limits := range map[string]core.Limits{
		"group.tres":     {Group: core.Bounds{CPUs: new(uint32(1)), TRES: "cpu=2"}},
		"group.per_node": {Group: core.Bounds{PerNode: "cpu=2"}},
		"per_job":        {PerJob: core.Bounds{Accruing: new(uint32(1))}},
		"min_per_job":    {MinPerJob: core.Bounds{Minutes: "cpu=2"}},
		"per_user":       {PerUser: core.Bounds{Minutes: "mem=1,cpu=2"}},
	} {
		spec := core.ClusterSpec{QOS: []core.QOS{{Name: "q", Limits: limits}}}
		spec.Normalize()
		if problems := spec.Check(); len(problems) != 1 || problems[0].At != "qos.q.limits."+at {
			t.Errorf("got %v, want one problem at %s", problems, at)
		}
	}
}

func FuzzParseAmounts(f *testing.F) {
	f.Add("cpu=600,gres/gpu:a100=0,license/x=1,mem=2,gres/shard=9999999")
	f.Fuzz(func(t *testing.T, text string) {
		list, err := core.ParseAmounts(text)
		if err != nil {
			return
		}
		if again, err := core.ParseAmounts(string(list)); again != list || err != nil {
			t.Errorf("%q reads as %q and %v", list, again, err)
		}
		var b core.Bounds
		for _, item := range list.Items() {
			b.SetResource(item.Name, new(item.Count%5))
			list = list.With(item.Name, new(item.Count%5))
		}
		if got := b.Resources(); got != list {
			t.Errorf("bounds set from %q have %q", list, got)
		}
	})
}
