package jobflag

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseStepRefs(t *testing.T) {
	for text, want := range map[string]string{
		"7":              "[7]",
		"7.0, 8_3.batch": "[7.0 8_3.batch]",
		"7_[1,3].2,9":    "[7_1.2 7_3.2 9]",
		"7.":             "invalid step",
		".0":             "invalid step",
		"7.0.1":          "invalid step",
		"7.4294967291":   "invalid step",
		"x.0":            "invalid job ID",
	} {
		refs, err := ParseStepRefs([]string{text})
		got := fmt.Sprint(refs)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

func FuzzParseStepRefs(f *testing.F) {
	f.Add("7.0,8_3.batch,9_[1-2].5,10")
	f.Fuzz(func(t *testing.T, text string) {
		refs, _ := ParseStepRefs([]string{text})
		for _, ref := range refs[:min(len(refs), 10)] {
			again, err := ParseStepRefs([]string{ref.String()})
			if err != nil || len(again) != 1 || again[0].String() != ref.String() {
				t.Errorf("%s from %q parses as %v, %v", ref, text, again, err)
			}
		}
	})
}
