package batch

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestArrayIndicesComeInAnyOrder(t *testing.T) {
	for text, want := range map[string]string{
		"0-9%2": "0-9%2", "[0-4%2]": "0-4%2", "17,3,4,5%1": "3-5,17%1", "0-8:4,1-4": "0-4,8", "3,x": "", "3,1%0": "", "": "",
	} {
		got, err := parseArray(text)
		if (err != nil) != (want == "") || err == nil && got.Description != want {
			t.Errorf("%q gives %+v, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzParseArray(f *testing.F) {
	f.Add("[9,0-8:4,1-4%3]")
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := parseArray(text); err == nil {
			if again, err := core.ParseArray(got.Description); err != nil || again.Indices.String() != got.Indices.String() {
				t.Errorf("%q is described as %q, which gives %+v, %v", text, got.Description, again, err)
			}
		}
	})
}
