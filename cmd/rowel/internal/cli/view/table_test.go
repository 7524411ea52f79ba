package view

import (
	"strings"
	"testing"
)

func TestTableAlignsColumnsAndMakesCellsPrintable(t *testing.T) {
	table := Table{Columns: []Column{Right("ID"), Left("NAME"), Left("LAST")}}
	table.Add("7", "é", "x")
	table.Add("123", "long\x1b[31m\nname", "")
	var b strings.Builder
	if err := table.Write(&b, true); err != nil {
		t.Fatal(err)
	}
	want := " ID NAME           LAST\n  7 é              x\n123 long?[31m?name\n"
	if b.String() != want {
		t.Errorf("got\n%q, want\n%q", b.String(), want)
	}
}
