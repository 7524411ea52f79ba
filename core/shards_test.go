package core

import "testing"

func TestDivided(t *testing.T) {
	for gres, want := range map[Gres]Resources{
		"gpu:2,shard:9":                     {Gres: "gpu:2,shard:8", Shards: ":4:0:1"},
		"gpu:a:1,gpu:b:2,shard:6":           {Gres: "gpu:a:1,gpu:b:2,shard:a:2,shard:b:4", Shards: "a:2:0:1,b:2:0:1"},
		"gpu:a:1,gpu:b:2,shard:6,shard:a:8": {Gres: "gpu:a:1,gpu:b:2,shard:a:8,shard:b:6", Shards: "a:8:0:1,b:3:0:1"},
		"gpu:a:1,gpu:b:2,shard:b:2":         {Gres: "gpu:a:1,gpu:b:2,shard:b:2", Shards: "b:1:0:1"},
		"nic:1,shard:4":                     {Gres: "nic:1,shard:4"},
	} {
		if got := (Resources{Gres: gres}).Divided(); got != want || got.Divided() != got {
			t.Errorf("%s gives %s and %s", gres, got.Gres, got.Shards)
		}
	}
}

func TestRedividedGPUTakesNoMoreJobs(t *testing.T) {
	held := Resources{Gres: "shard:1"}.From(Resources{Gres: "gpu:1,shard:4"}.Divided())
	for gres, want := range map[Gres]Gres{"gpu:1,shard:4": "shard:3", "gpu:1,shard:8": "", "gpu:1": "", "gpu:2,shard:4": "gpu:1,shard:2"} {
		if got := (Resources{Gres: gres}).Divided().Minus(held).UsableGres(); got != want || held.Shards.MilliGPUs() != 250 {
			t.Errorf("%s leaves %q beside %s, want %q", gres, got, held.Shards, want)
		}
	}
}

func FuzzShards(f *testing.F) {
	f.Add("gpu:1,gpu:a:2,shard:7", "shard:a:2", "a:4:1:-2,:x")
	f.Fuzz(func(t *testing.T, node, job, stored string) {
		has, _ := ParseGres(node)
		asks, _ := ParseGres(job)
		capacity, request := Resources{Gres: has}.Divided(), Resources{Gres: asks}
		request.FitsIn(Resources{Gres: has, Shards: Shards(stored)})
		if has.validate() != nil {
			return
		}
		if held := request.From(capacity); capacity.Divided() != capacity || request.FitsIn(capacity) && capacity.Minus(held).Plus(held) != capacity {
			t.Errorf("%s of %s is %s", asks, has, held.Shards)
		}
	})
}
