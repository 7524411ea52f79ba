package divergence

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

func TestMajorityOfTheVotersSaysWhatTheStateIs(t *testing.T) {
	at := func(format uint32, sum string) identity.Checkpoint {
		return identity.Checkpoint{Index: 7, Format: format, Sum: sum}
	}
	x, y, z, newer := at(1, "x"), at(1, "y"), at(1, "z"), at(2, "x")
	voters := []string{"a", "b", "c"}
	for name, test := range map[string]struct {
		digests    map[string]identity.Checkpoint
		agreed     identity.Checkpoint
		holders    []string
		dissenters []string
	}{
		"all agree":                     {map[string]identity.Checkpoint{"a": x, "b": x, "c": x}, x, []string{"a", "b", "c"}, nil},
		"one differs":                   {map[string]identity.Checkpoint{"a": x, "b": y, "c": x}, x, []string{"a", "c"}, []string{"b"}},
		"one is silent":                 {map[string]identity.Checkpoint{"a": x, "b": x}, x, []string{"a", "b"}, nil},
		"two differ, one is silent":     {map[string]identity.Checkpoint{"a": x, "b": y}, at(0, ""), nil, []string{"a", "b"}},
		"all differ":                    {map[string]identity.Checkpoint{"a": x, "b": y, "c": z}, at(0, ""), nil, []string{"a", "b", "c"}},
		"one is of another version":     {map[string]identity.Checkpoint{"a": x, "b": newer, "c": x}, x, []string{"a", "c"}, nil},
		"one of each version, one else": {map[string]identity.Checkpoint{"a": x, "b": newer}, at(0, ""), nil, nil},
		"one alone":                     {map[string]identity.Checkpoint{"a": x}, at(0, ""), nil, nil},
		"a non-voter differs":           {map[string]identity.Checkpoint{"a": x, "b": x, "n": y}, x, []string{"a", "b"}, []string{"n"}},
		"non-voters are no majority":    {map[string]identity.Checkpoint{"a": x, "n": x, "m": x}, at(0, ""), nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			v := tally(voters, test.digests)
			if diff := cmp.Diff(test.agreed, v.agreed); diff != "" {
				t.Errorf("agreed (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.holders, v.holders); diff != "" {
				t.Errorf("holders (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.dissenters, v.dissenters); diff != "" {
				t.Errorf("dissenters (-want +got):\n%s", diff)
			}
		})
	}
}
