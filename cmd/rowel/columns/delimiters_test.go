package columns

import (
	"io"
	"strings"
	"testing"
)

func nameFields() []Field[string] {
	return []Field[string]{
		{Letter: "j", Name: "Name", UserText: true, Value: func(name string) string { return name }},
		{Letter: "N", Name: "Nodes", Value: func(string) string { return "n[1,3]" }},
	}
}

func TestUserTextHasNoDelimiters(t *testing.T) {
	for format, want := range map[string]string{
		"%j": "a b,c|d/e?", "%j,%N": "a b_c|d/e?,n[1,3]", "%N|%j": "n[1,3]|a b,c|d/e?", "%j %N": "a_b,c|d/e? n[1,3]",
		"%N %j": "n[1,3] a b,c|d/e?", "%3j %N": "a b n[1,3]", "%j/%N.out": "a b,c|d/e?/n[1,3].out",
		"%all": "a b,c_d/e?|n[1,3]", "%N,%j|": "n[1,3],a b,c_d/e?|",
	} {
		layout, err := ParseLetters(nameFields(), format)
		if err != nil {
			t.Fatal(err)
		}
		var b strings.Builder
		if err := layout.Write(&b, []string{"a b,c|d/e\n"}, false); err != nil || b.String() != want+"\n" {
			t.Errorf("%s: %q, %v; want %q", format, b.String(), err, want)
		}
	}
}

func TestLastColumnKeepsJSON(t *testing.T) {
	const text = `{"a": [1,2], "b": "x|y"}`
	records := []string{text + "\n\x1b\u009b"}
	want := "n[1,3]," + text + "???\n"
	layout, err := ParseLetters(nameFields(), "%N,%j")
	if err != nil {
		t.Fatal(err)
	}
	var formatted strings.Builder
	if err := layout.Write(&formatted, records, false); err != nil || formatted.String() != want {
		t.Errorf("formatted: %q, %v; want %q", formatted.String(), err, want)
	}
}

func FuzzFormats(f *testing.F) {
	f.Add("%.5j|%N", "a|b\n")
	f.Add("name:.5|,nodes:", "\r\xff")
	f.Fuzz(func(t *testing.T, format, name string) {
		letters, _ := ParseLetters(nameFields(), format)
		names, _ := ParseNames(nameFields(), format, ":")
		_, _ = ParseOrder(nameFields(), format)
		for _, layout := range []*Layout[string]{letters, names} {
			if layout == nil || len(layout.columns) == 0 {
				continue
			}
			var b strings.Builder
			err := layout.WriteSeparated(&b, []string{name}, false, "|", true)
			if err != nil || strings.Count(b.String(), "|") != len(layout.columns) || strings.Count(b.String(), "\n") != 1 {
				t.Errorf("%q of %q: %q, %v", format, name, b.String(), err)
			}
			if err := layout.Write(io.Discard, []string{name}, true); err != nil {
				t.Error(err)
			}
		}
	})
}
