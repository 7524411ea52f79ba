package main

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestGeneratedFileIsCurrent(t *testing.T) {
	want, err := generate(os.DirFS(root))
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(root + output); !bytes.Equal(got, want) {
		t.Errorf("core/%s is stale: run make proto", output)
	}
}

// extended adds a field to the struct Terms of some files.
type extended struct {
	fs.FS
	fields map[string]string
}

func (e extended) ReadFile(path string) ([]byte, error) {
	text, err := fs.ReadFile(e.FS, path)
	const head = "type Terms struct {\n"
	return bytes.Replace(text, []byte(head), []byte(head+e.fields[path]+"\n"), 1), err
}

func TestNewFieldIsConvertedOrRefused(t *testing.T) {
	for _, c := range []struct{ plain, message, want string }{
		{"NewID JobID", "NewId uint64", "v.NewID = core.JobID(m.NewId)"},
		{"New time.Duration", "NewSeconds uint64", "v.New, err = toTimeLimit(m.NewSeconds)"},
		{"New string", "", "core.Terms.New has no counterpart in message Terms"},
		{"", "New string", "Terms.New has no counterpart in core.Terms"},
		{"New uint64", "New uint32", "cannot convert v.New from uint64 to uint32"},
		{"New time.Duration", "New int64", "cannot convert v.New from time.Duration to int64"},
	} {
		got, err := generate(extended{os.DirFS(root), map[string]string{"terms.go": c.plain, "wire/types.pb.go": c.message}})
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), c.want) {
			t.Errorf("%q and %q: error %v, want %q", c.plain, c.message, err, c.want)
		}
	}
}
