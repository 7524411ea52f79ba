package plugin

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestOrdinaryGoLoadsAndStaysInTheSandbox(t *testing.T) {
	p := load(t, testguest.Module(t, "core/plugin/testdata/ordinary"), Limits{})
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, []byte("kept"), 0o666))
	for action, want := range map[string]string{
		"scan": "first", "zone": "9", "stdin": "false", "files": "[false false false]",
		"errno": "[58 8]", // ENOTSUP, EBADF
	} {
		ruling, err := p.Admit(t.Context(), &abi.AdmissionRequest{Job: abi.Submission{JobName: action, Comment: file}})
		if err != nil || ruling.Message != want {
			t.Errorf("%s: got %q (%v), want %q", action, ruling.Message, err, want)
		}
	}
	if text, err := os.ReadFile(file); string(text) != "kept" {
		t.Errorf("the guest changed a file to %q (%v)", text, err)
	}
}
