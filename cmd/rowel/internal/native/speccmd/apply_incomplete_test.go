package speccmd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

const siteSpec = `partition "main" {}
qos "high" { priority = 2 }
account "lab" {}
user "ann" {
  account "lab" {}
}
user "bob" {
  account "lab" {}
}
`

// site is a cluster whose specification was applied, with its export.
type site struct {
	*clitest.FakeAPI
	t        *testing.T
	exported string
}

func newSite(t *testing.T) *site {
	s := &site{FakeAPI: rowel.NewFakeAPI(t), t: t}
	s.applyText(siteSpec).OK(t)
	s.exported = s.Run(t, "export").OK(t)
	return s
}

func (s *site) applyText(text string, flags ...string) clitest.Result {
	return s.Run(s.t, append([]string{"apply", "--yes", clitest.WriteFile(s.t, filepath.Join(s.t.TempDir(), "spec.hcl"), text)}, flags...)...)
}

func (s *site) refuses(text, says string, flags ...string) {
	s.t.Helper()
	got := s.applyText(text, flags...)
	if got.Code != core.ExitBadInput || !strings.Contains(got.Stderr, says) || s.Run(s.t, "export").OK(s.t) != s.exported {
		s.t.Fatalf("%q %v: got %+v, want a refusal that says %q", text, flags, got, says)
	}
}

func TestEmptySpecificationRemovesNothing(t *testing.T) {
	s := newSite(t)
	for _, text := range []string{"", "\n", " \t\r\n", "\ufeff", "# nothing\n", "/* no */ // block", "{}", "{ }\n"} {
		for _, flags := range [][]string{nil, {"--dry-run"}, {"--only=user"}, {"--except=partition"}} {
			s.refuses(text, "is empty", flags...)
		}
	}
	s.applyText("", "--only=reservation").OK(t) // there are none
	s.applyText("", "--allow-incomplete").OK(t)
	if got := s.Run(t, "export").OK(t); strings.Contains(got, "lab") {
		t.Errorf("the flag leaves\n%s", got)
	}
}

func TestTruncatedExportRemovesNothing(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t)
	for size := range strings.LastIndex(s.exported, "}") {
		s.refuses(s.exported[:size], "spec.hcl")
	}
	cut, _, _ := strings.Cut(s.exported, `user "bob"`)
	s.refuses(cut, "is truncated")
	s.refuses("\ufeff"+strings.ReplaceAll(cut, "\n", "\r\n")+`qos "new" {}`, "is truncated")
	s.refuses(strings.Replace(cut, " ", "\u00a0", 3), "is truncated")
	s.applyText(cut, "--allow-incomplete").OK(t)
}

func TestCompleteFilesRemoveBlocks(t *testing.T) {
	withoutBob := func(text string) string {
		from := strings.Index(text, `user "bob"`)
		return text[:from] + text[from+strings.Index(text[from:], "\n}\n")+3:]
	}
	exported := newSite(t).exported
	for _, text := range []string{withoutBob(exported), withoutBob(exported) + `qos "new" {}`, withoutBob(siteSpec), `partition "main" {}`} {
		s := newSite(t)
		if s.applyText(text).OK(t); strings.Contains(s.Run(t, "export").OK(t), "bob") {
			t.Errorf("%q does not remove bob", text)
		}
	}
}
