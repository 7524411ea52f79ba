package scrontab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

const sample = `A=one
AB = "two x"
#SCRON -t 5
# a comment
#SCRON --comment="a b"
@Daily echo $A $AB ${A} '$A' $HOME 50%
A='$AB'
 1  2	3 4 5  B=1 echo  $A
`

func TestParse(t *testing.T) {
	want := []string{"3-6|0 0 * * *|echo one two x ${A} 'one' $HOME 50%|2", "8-8|1 2 3 4 5|B=1 echo  $AB|0"}
	for _, text := range []string{sample, strings.ReplaceAll(sample, "\n", "\r\n")} {
		entries, err := parse(text, nil)
		var got []string
		for _, e := range entries {
			got = append(got, fmt.Sprintf("%d-%d|%s|%s|%d", e.first, e.last, e.schedule, e.command, len(e.settings)))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(err, diff)
		}
	}
}

func TestParseNamesTheInvalidLine(t *testing.T) {
	for _, text := range []string{
		"@reboot x", "@daily", "* * * * *", `A="x`, "export A=1", "#SCRON --nonsense", "#SCRON -t x", "#SCRON -a 1-2", "#SCRON --uid=1",
		"#SCRON --kill-on-invalid-dep=yes",
		"#SCRON -n1 : -n1", "#SCRON -d after:1?after:2", "# a\r@daily x", strings.Repeat("@daily x\n", maxEntries) + "@daily x",
	} {
		_, err := parse("\n"+text, nil)
		if core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), fmt.Sprint("line ", strings.Count(text, "\n")+2)) {
			t.Errorf("%.40q: %v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(sample)
	f.Fuzz(func(t *testing.T, text string) {
		entries, _ := parse(text, nil)
		for _, e := range entries {
			if e.first < 1 || e.last < e.first || e.last > strings.Count(text, "\n")+1 || strings.Contains(e.command, "\n") {
				t.Errorf("invalid entry %+v", e)
			}
		}
	})
}
