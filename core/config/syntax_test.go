package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/config"
)

func TestUnreadableTextIsRefusedWithItsCause(t *testing.T) {
	many := func(s string) string { return strings.Repeat(s, 1000) }
	const deep = "nesting too deep"
	for text, cause := range map[string]string{
		"a = " + many("["):                             "1:69: " + deep,
		"a = " + many("(]"):                            deep,
		many("a {\n"):                                  deep,
		"a = " + many(`"${`):                           deep,
		"a = " + many("!") + "true":                    deep,
		"a = (" + many("1+\n") + "1)":                  deep,
		"a = {for x in [] : x => " + many("-\n") + "}": deep,
		"a = " + many("true ? 1 : ") + "1":             deep,
		"a = b" + many("[*]"):                          deep,
		`a = "` + many("%{if true}") + `"`:             deep,
		"a = 1e999999999":                              "number out of range",
		strings.Repeat(",", 2_000_001):                 "file too large",
		"# site\ra = 1\r":                              "1:7: carriage return",
		"\na\u00a0= 1":                                 "2:2: no-break space",
		"a = \u201cb\u201d":                            "typographic quote",
		"a\x00=\x00":                                   "1:2: NUL byte",

		"a = " + strings.Repeat("[for x in [1,2,3,4] : ", 20) + "x" + strings.Repeat("]", 20):      "for expressions too large",
		"a = " + strings.Repeat("[for x in ", 40) + `["a"]` + strings.Repeat(` : "${x}${x}"]`, 40): "for expressions too large",
	} {
		_, configErr := config.Parse("f.hcl", []byte(text))
		_, specErr := config.ParseSpec("f.hcl", []byte(text))
		for _, err := range []error{configErr, specErr} {
			if err == nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("%.40q: got %.200v, want %q", text, err, cause)
			}
		}
	}
	for text, cause := range map[string]string{"": "is empty", many("["): deep, "{\u00a0}": "1:2: no-break space"} {
		if _, err := config.ParseSpec("f.json", []byte(text)); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%.40q: got %v, want %q", text, err, cause)
		}
	}
}

func TestLimitsAcceptOrdinaryFiles(t *testing.T) {
	text := "# no-break\u00a0space " + strings.Repeat("[", 100) + "\r\n"
	for i := range 500 {
		text += fmt.Sprintf("account \"a%d\" {} # comment\r\n", i)
	}
	if _, err := config.ParseSpec("f.hcl", []byte(text)); err != nil {
		t.Error(err)
	}
	for _, name := range []string{"f.json", "F.JSON", "standard input"} {
		if _, err := config.ParseSpec(name, []byte("{}\r\n")); err != nil {
			t.Error(err)
		}
	}
	if _, err := config.Parse("f.hcl", []byte(`raft { peers = [for i in [1, 2, 3] : "127.0.0.${i}:6821"] }`)); err != nil {
		t.Error(err)
	}
}

func FuzzTextLimits(f *testing.F) {
	f.Add([]byte("a = [for x in {b = 1e3} : \"%{if x}${x}%{endif}\"]\r\n"))
	f.Add([]byte("\ufeff{\"a\\\"\":\u00a0[]}"))
	f.Fuzz(func(_ *testing.T, src []byte) {
		_, _ = config.ParseSpec("f.hcl", src)
		_, _ = config.ParseSpec("f.json", src)
	})
}
