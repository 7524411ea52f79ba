package hook

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProgramsRunInSlurmsOrder(t *testing.T) {
	dir := t.TempDir() + "/"
	for _, name := range []string{"d/10-a", "d/20-b", "d/Z", "d/a", "d/.swp", "odd[1]", "empty/.keep"} {
		if err := os.MkdirAll(filepath.Dir(dir+name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(dir+name, nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for list, want := range map[string]string{
		"d/*": "d/a d/Z d/20-b d/10-a", "d": "d/a d/Z d/20-b d/10-a", "d/1* d/[!1aZ]* missing": "d/10-a d/20-b missing",
		"d/.s*": "d/.swp", "odd[1]": "odd[1]", "empty": "", "empty/*": "empty/*: no file matches", "d/[": "d/[: syntax error in pattern",
	} {
		programs, err := Programs(dir + strings.ReplaceAll(list, " ", "\n"+dir))
		got := strings.Join(programs, " ")
		if err != nil {
			got = err.Error()
		}
		if got = strings.ReplaceAll(got, dir, ""); got != want {
			t.Errorf("%s: got %q, want %q", list, got, want)
		}
	}
}
