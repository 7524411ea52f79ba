package db

import (
	"testing"

	"github.com/rowelhq/rowel/core/cluster"
)

func TestCountsWhoseNamesJoinAlikeHaveDifferentKeys(t *testing.T) {
	if key := UsageKey(&cluster.Count{Gres: "gpu:a", User: "100"}); key == UsageKey(&cluster.Count{Gres: "gpu:a100"}) {
		t.Errorf("both have the key %q", key)
	}
}
