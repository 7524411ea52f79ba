package config

import (
	"strings"
	"testing"
)

func TestRetiredKeysAreAcceptedAndReportedOnce(t *testing.T) {
	for text, want := range map[string][]string{
		`slurm { strict = true }`:    nil,
		`{"slurm":{"strict":true}}`:  nil,
		`slurm { strict = false }`:   {"slurm.strict is retired"},
		`{"slurm":{"strict":false}}`: {"slurm.strict is retired"},

		"slurm {\r\n  private_tmpdir = true\r\n}\r\n":                                                       {"agent.private_dirs"},
		`{"priority":{"slurm_sprio":false},"partitions":[{"name":"a","jobs":{"prefer_most_nodes":false}}]}`: {"--use-min-nodes", "sprio omits"},
		"jobs { prefer_most_nodes = false }\npartition \"a\" {\n jobs { prefer_most_nodes = false }\n}":     {"--use-min-nodes"},
	} {
		spec, err := ParseSpec("spec", []byte(text))
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if bare := spec.WithoutRetiredKeys(); bare.Slurm != spec.Slurm || bare.Priority.SlurmSprio != spec.Priority.SlurmSprio {
			t.Errorf("%s: a retired key is set", text)
		}
		wantWarnings(t, text, RetiredKeys("spec", []byte(text)), want)
	}
}

func TestNoDaemonStaysDownForARetiredKey(t *testing.T) {
	for text, want := range map[string][]string{
		"bootstrap { strict = true }\nraft { log_store = \"bbolt\" }": nil,

		`bootstrap { strict = false }`:    {"bootstrap.strict is retired"},
		`raft { log_store = "raft-wal" }`: {"is converted"},
	} {
		c, err := Parse("config.hcl", []byte(text))
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		wantWarnings(t, text, c.ControllerWarnings(), want)
	}
	for _, text := range []string{`bootstrap { other = true }`, `strict = true`, `slurm { strict = true }`} {
		if _, err := Parse("config.hcl", []byte(text)); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func wantWarnings(t *testing.T, text string, got, want []string) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("%s: got %q, want %q", text, got, want)
	}
	for i := range want {
		if !strings.Contains(got[i], want[i]) {
			t.Errorf("%s: got %q, want %q", text, got[i], want[i])
		}
	}
}
