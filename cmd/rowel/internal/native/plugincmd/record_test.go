package plugincmd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestWhatIsRecordedCanBeReplayed(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	f := rowel.NewFakeAPI(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "cycles.bin")
	got := f.Run(t, "plugin", "record", file, "--duration", "1s")
	if got.Code != 0 || !strings.HasPrefix(got.Stdout, "Recorded 2 calls in "+file+", ") || got.Stderr != "Recording to "+file+"; press Ctrl-C to stop\n" {
		t.Fatalf("recording: %+v", got)
	}
	module := clitest.WriteFile(t, filepath.Join(dir, "backfill.wasm"), string(plugin.Embedded()))
	replayed := rowel.Run(t, "plugin", "replay", module, file)
	for _, want := range []string{"2 calls of other@1.0.0 from", "plans     1 equal, 1 differ\n", "  7 starts on n1        starts on n0\n", "  8 waits for resources starts on n1\n"} {
		if !strings.Contains(replayed.Stdout, want) {
			t.Errorf("the replay does not say %q:\n%s", want, replayed.Stdout)
		}
	}
	if replayed.Code != core.ExitFailure || replayed.Stderr != "" {
		t.Errorf("it exits with %d and says %q", replayed.Code, replayed.Stderr)
	}
}

func TestReplayListsTheActionsThatDiffer(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	file := filepath.Join(t.TempDir(), "calls.bin")
	if got := rowel.NewFakeAPI(t).Run(t, "plugin", "record", file, "--automation", "other", "--size", "1B"); got.Code != 0 {
		t.Fatalf("recording: %+v", got)
	}
	got := rowel.Run(t, "plugin", "replay", testguest.File(t, "core/trial/testdata/counter"), file)
	for _, want := range []string{
		"answers   0 equal, 1 differ\n", " 7 hold job=7: why not no decision\n", ` run tag="1" command="log"`,
	} {
		if got.Code != core.ExitFailure || !strings.Contains(got.Stdout, want) {
			t.Errorf("the replay does not say %q: %+v", want, got)
		}
	}
}

func TestRecordingEndsWithItsSize(t *testing.T) {
	t.Parallel()
	f := rowel.NewFakeAPI(t)
	file := filepath.Join(t.TempDir(), "cycles.bin")
	if got := f.Run(t, "plugin", "record", file, "--size", "1B", "--json"); !strings.Contains(got.Stdout, `"calls": 1,`) || !strings.Contains(got.Stdout, `"end": "size"`) {
		t.Errorf("it says %s", got.Stdout)
	}
	f.Run(t, "plugin", "record", filepath.Join(file, "x")).Fails(t, core.ExitCannotOpen, "rowel: write the recording: "+file)
	f.Run(t, "plugin", "record", file, "--size", "12").Fails(t, core.ExitUsage, "plugin record: --size: \"12\" is not a size")
}
