package runcmd_test

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core/wire"
)

func TestLogsKeepsStreamsApart(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Output = []*wire.LogsResponse{stdoutChunk("out\n"), stderrChunk("err\n")}
	for want, words := range map[clitest.Result][]string{
		{Code: 0, Stdout: "out\n", Stderr: "err\n"}: {"logs", "-f", "7"},
		{Code: 0, Stdout: "out\n", Stderr: ""}:      {"logs", "--stream=stdout", "7"},
		{Code: 0, Stdout: "", Stderr: "err\n"}:      {"logs", "--stream=stderr", "12_3"},
	} {
		if got := f.Run(t, words...); got != want {
			t.Errorf("%q gave %+v, want %+v", words, got, want)
		}
	}
	rowel.Run(t, "logs", "--stream=both", "7").Fails(t, 64, "use stdout or stderr")
}
