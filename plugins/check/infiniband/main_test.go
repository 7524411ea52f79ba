package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestPorts(t *testing.T) {
	dir, tree := t.TempDir(), fstest.MapFS{}
	for device, values := range map[string][]string{
		"mlx5_0": {"InfiniBand", "4: ACTIVE", "5: LinkUp", "100 Gb/sec (2X HDR)", "3"},
		"mlx5_1": {"InfiniBand", "2: INIT", "5: LinkUp", "200 Gb/sec (4X HDR)", "0"},
		"mlx5_2": {"Ethernet", "1: DOWN", "3: Disabled", "2.5 Gb/sec (1X SDR)", "0"},
	} {
		for i, name := range []string{"link_layer", "state", "phys_state", "rate", "counters/link_downed"} {
			tree[device+"/ports/1/"+name] = &fstest.MapFile{Data: []byte(values[i] + "\n")}
		}
	}
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	for config, want := range map[string]string{
		`"ports":[]`:    `mlx5_1:1: state is "2: INIT"; 1 healthy InfiniBand ports, expected 2`,
		`"min_ports":1`: "",
		`"ports":["mlx5_0:1"],"min_rate_gbps":100,"max_counters":{"link_downed":3}`: "",
		`"min_rate_gbps":200`:              `mlx5_0:1: rate is "100 Gb/sec (2X HDR)"`,
		`"max_counters":{"link_downed":2}`: `mlx5_0:1: counters/link_downed is "3"`,
		`"ports":["mlx5_2:1"]`:             "DOWN",
		`"ports":["mlx5_9:1"]`:             "no such file",
		`"path":"` + t.TempDir() + `"`:     "0 healthy InfiniBand ports, expected 1",
	} {
		got := sdktest.Judge(t, check, `{"path":"`+dir+`",`+config+`}`, abi.CheckRequest{}).Reason
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", config, got, want)
		}
	}
}
