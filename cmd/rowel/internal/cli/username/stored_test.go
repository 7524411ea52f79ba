package username

import (
	"maps"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestCompletionMergesNoTwoUsers(t *testing.T) {
	stored := NewStored(&core.ClusterSpec{Users: []core.User{{Name: "Ann.Lee@ad.test"}, {Name: "Bo.Wu"}, {Name: "Cy.Oh"}}})
	names := Names{"ann.lee@ad.test": "Ann.Lee@ad.test", "cy.oh": "cy.oh@ad.test"}
	want := maps.Clone(names)
	want["bo.wu"] = "Bo.Wu"
	err := names.Complete(stored, []string{"ann.lee", "ann.lee@ad.test", "bo.wu", "cy.oh"})
	if err != nil || !maps.Equal(names, want) {
		t.Errorf("the names are %v, want %v: %v", names, want, err)
	}
	if err := (Names{}).Complete(stored, []string{"ann.lee"}); core.KindOf(err) != core.Unavailable {
		t.Errorf("a name without its domain gives %v", err)
	}
}

func TestSlurmsSpellingFindsTheOnlyUserThatItCanMean(t *testing.T) {
	var spec core.ClusterSpec
	for _, name := range []string{"Ann.Lee@ad.test", `AD\Bo.Wu`, "Cy.Oh", "Di.Po@a.test", "Di.Po@b.test", "Ed.Ma", "ed.ma", "Root", "daemon"} {
		spec.Users = append(spec.Users, core.User{Name: name})
	}
	for spelling, want := range map[string]string{
		"ann.lee":           "Ann.Lee@ad.test",
		"ann.lee@ad.test":   "Ann.Lee@ad.test",
		"ann.lee@elsewhere": "ann.lee@elsewhere",
		"bo.wu":             `AD\Bo.Wu`,
		"cy.oh":             "Cy.Oh",
		"di.po":             "di.po",
		"di.po@b.test":      "Di.Po@b.test",
		"ed.ma":             "ed.ma",
		"root":              "root",   // an account of this machine, which Root is not
		"DAEMON":            "DAEMON", // and the reverse
		"stranger":          "stranger",
	} {
		if got := NewStored(&spec).Of(spelling); got != want {
			t.Errorf("%s is %s, want %s", spelling, got, want)
		}
	}
}
