package core

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/internal/feature"
)

func TestDirectoriesUserNamesNeedLevel9(t *testing.T) {
	for name, valid := range map[string]bool{
		`AD\ann`: true, "Ann Lee": true, "o'neill": true, "host$": true, "müller": true,
		"": false, " ann": false, "a,b": false, "a:b": false, "a\nb": false, "\xff": false, strings.Repeat("a", 201): false,
	} {
		spec := ClusterSpec{
			Accounts: []Account{{Name: "lab"}},
			Users:    []User{{Name: name, Accounts: []Membership{{Account: "lab"}}}},
			Rights:   Rights{Admins: []string{name}},
		}
		spec.Normalize()
		if err := spec.Validate(); (err == nil) != valid || spec.ValidateAt(feature.UserSpellings-1) == nil {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestMailGoesToTheNameWithItsWindowsDomain(t *testing.T) {
	if to, err := (&JobSpec{User: `AD\ann`}).Recipients(); err != nil || to[0] != `AD\ann` {
		t.Errorf("%q, %v", to, err)
	}
}
