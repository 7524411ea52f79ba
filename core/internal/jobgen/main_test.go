package main

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

func TestGeneratedFilesAreCurrent(t *testing.T) {
	files, err := generate(os.ReadFile)
	if err != nil || len(files) == 0 {
		t.Fatalf("generated %d files: %v", len(files), err)
	}
	for path, want := range files {
		if got, _ := os.ReadFile(path); !bytes.Equal(got, want) {
			t.Errorf("%s is stale: run go generate ./core/internal/jobgen", strings.TrimPrefix(path, root))
		}
	}
}

func TestFieldWithoutCounterpartIsRefused(t *testing.T) {
	for _, c := range []struct{ file, after, want string }{
		{"core/job_spec.go", "type JobSpec struct {", "spec.New has no field in abi.Submission"},
		{"sdk/abi/submission.go", "type Submission struct {", "abi.Submission.New has no field in core"},
		{"sdk/abi/submission.go", "type Submission struct {", "abi.Submission.New has the type float64"},
	} {
		_, err := generate(func(path string) ([]byte, error) {
			source, err := os.ReadFile(path)
			if path == root+c.file {
				source = bytes.Replace(source, []byte(c.after), []byte(c.after+"\nNew float64"), 1)
			}
			return source, err
		})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}
