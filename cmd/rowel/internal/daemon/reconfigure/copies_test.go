package reconfigure

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

// Each step has a letter for each controller: its version, - for no file, ? for no answer, or _ for no key.
// The applied version follows, or ! for a refusal.
func TestChoiceAmongCopies(t *testing.T) {
	for name, steps := range map[string]string{
		"one controller":                       "a:a b:b a:a -:!",
		"the first time":                       "aab:! a--:a",
		"one is edited again and again":        "aaa:a aba:b aba:b aca:c",
		"an edit is undone":                    "aaa:a baa:b aaa:a baa:b caa:c baa:b",
		"two edits":                            "aaa:a bca:! bba:b",
		"a late copy of an earlier version":    "aaa:a baa:b caa:c cba:c cbb:c",
		"an edit while the last is copied":     "aaa:a baa:b cba:c",
		"all go back":                          "aaa:a bbb:b ccc:c aaa:a",
		"the current copy is gone":             "aaa:a baa:b ?aa:! -aa:! ?ca:! ?cc:c",
		"an outdated controller returns":       "aaa:a ?bb:b abb:b",
		"an edited controller returns":         "aaa:a ?aa:a baa:b",
		"an outdated copy is edited":           "aaa:a baa:b bac:! bac:! bcc:! ccc:c",
		"an outdated copy is edited twice":     "aaa:a baa:b bac:! baa:b bad:! bab:b bad:d",
		"it was away at the last change":       "aaa:a ?bb:b cbb:!",
		"only an edited outdated one is there": "aa_:a ba_:b ?c_:! -c_:!",
		"the key moves to another controller":  "a__:a _b_:b",
		"a new controller has an unknown one":  "aa:a aaz:! aaa:a",
		"only one has the key":                 "_a_:a _b_:b _a_:a",
	} {
		var v versions
		for step := range strings.FieldsSeq(steps) {
			letters, want, _ := strings.Cut(step, ":")
			var copies []*wire.SlurmConfCopy
			for i, letter := range letters {
				c := &wire.SlurmConfCopy{Controller: fmt.Sprint(i), Unreachable: letter == '?'}
				if letter != '?' && letter != '_' {
					c.Path, c.Digest = "/slurm.conf", strings.Trim(string(letter), "-")
				}
				copies = append(copies, c)
			}
			got := "!"
			if chosen, err := v.choose(copies); err == nil {
				got, v = chosen.GetDigest(), v.after(chosen, copies)
			}
			if got != want {
				t.Errorf("%s: %s gives %s", name, step, got)
			}
		}
	}
}
