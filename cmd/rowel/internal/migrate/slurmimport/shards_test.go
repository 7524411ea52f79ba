package slurmimport

import "testing"

func TestShardsGetTheTypesOfTheirFiles(t *testing.T) {
	a, b := []string{"nvidia0", "nvidia1"}, []string{"nvidia2"}
	n := &node{}
	n.gres, n.devices = "gpu:a:2,gpu:b:1,shard:10", []device{
		{name: "gpu", kind: "a", count: 2, files: a},
		{name: "gpu", kind: "b", count: 1, files: b},
		{name: "shard", count: 8, files: a},
		{name: "shard", count: 2, files: b},
	}
	if new(importer).applyDevices(n); n.gres != "gpu:a:2,gpu:b:1,shard:a:8,shard:b:2" {
		t.Errorf("got %s", n.gres)
	}
}
