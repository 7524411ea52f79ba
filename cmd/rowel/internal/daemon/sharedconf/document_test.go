package sharedconf

import (
	"strings"
	"testing"
)

const brokenDocument = "log {"

func TestBrokenDocumentIsRefusedButCanBeReplaced(t *testing.T) {
	var im Import
	_, keepErr := KeepImport(brokenDocument, "")
	_, addErr := im.AddOthers(brokenDocument)
	_, contributeErr := LocalFile{}.Contribute(brokenDocument)
	for name, err := range map[string]error{
		"KeepImport": keepErr,
		"AddOthers":  addErr,
		"Contribute": contributeErr,
		"Check":      Check("file", brokenDocument),
	} {
		if err == nil {
			t.Errorf("%s accepts it", name)
		}
	}
	if got := must(KeepImport("log {}", brokenDocument))(t); got != "log {}" {
		t.Errorf("it is replaced by %q", got)
	}
	if ChangesImport(brokenDocument, "imported {}") || len(ChangedImportedCommands(brokenDocument, "")) > 0 {
		t.Error("it has an import that could change")
	}
}

func TestDocumentWithoutAnImportGainsNone(t *testing.T) {
	if got := must(KeepImport("jobs {}", "log {}"))(t); got != "jobs {}" {
		t.Errorf("got %q", got)
	}
	if got := must(KeepImport("\n", "imported {}"))(t); got != "imported {}\n" {
		t.Errorf("an empty file becomes %q", got)
	}
}

func TestOnlyCommentsAreBlank(t *testing.T) {
	for document, want := range map[string]bool{"": true, "# log {}\n": true, "log {}": false, "key = 1": false} {
		if got := IsBlank(document); got != want {
			t.Errorf("%q: got %v", document, got)
		}
	}
}

func TestImportedCommandChangesIfOnlyOneDocumentDefinesIt(t *testing.T) {
	const (
		resume   = "controllers {\ncommand \"resume\" { argv = [\"/resume\"] }\n}\n"
		imported = "imported {\n" + resume + "}\n"
	)
	for name, c := range map[string]struct{ present, next, want string }{
		"added":                   {next: imported, want: "resume"},
		"removed":                 {present: imported, want: "resume"},
		"kept":                    {present: imported, next: imported},
		"taken over by the site":  {present: imported, next: resume},
		"the site's own is added": {next: resume},
	} {
		if got := strings.Join(ChangedImportedCommands(c.present, c.next), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
