package api

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func moduleOf(text string, header *wire.InstallPluginHeader) []*wire.InstallPluginRequest {
	return []*wire.InstallPluginRequest{
		{Part: &wire.InstallPluginRequest_Header{Header: header}}, {Part: &wire.InstallPluginRequest_Data{Data: []byte(text)}},
	}
}

func TestDryRunInspectsAModuleAndInstallsNothing(t *testing.T) {
	f := newFixture(t)
	try := func(text string) error {
		return errOf(upload(asAdmin.context(), pipe{}, pluginService{f.server}.Install,
			moduleOf(text, &wire.InstallPluginHeader{DryRun: true, Sha256: "other"})...))
	}
	coded(t, "a plugin", try("fifo@1.0.0\n"), "")
	ofKind(t, "no plugin", try("text"), core.Invalid)
	same(t, "commands", len(f.proposed), 0)
}

func TestInstallationProposesOnlyWhatIsNewAndAsExpected(t *testing.T) {
	f := newFixture(t)
	install := func(name, signature string) (commands int, _ error) {
		f.proposed = nil
		_, err := f.server.InstallPlugin(t.Context(), "root", name, []byte("fifo@1.0.0\n"), signature)
		return len(f.proposed), err
	}
	coded(t, "under another name", errOf(install("lifo", "")), "plugin_name_mismatch")
	f.full = errInjected
	coded(t, "on a full disk", errOf(install("fifo", "")), "install_failed")
	f.full = nil
	for _, f.refuse = range []func(core.Command) error{
		refusing[core.BeginUpload], refusing[core.UploadPiece],
		refusing[core.InstallPlugin],
	} {
		coded(t, "a command that fails", errOf(install("fifo", "")), injected)
	}
	f.refuse = nil
	for i, c := range []struct {
		signature string
		commands  int
	}{{"a", 3}, {"a", 0}, {"", 0}, {"b", 1}} {
		same(t, fmt.Sprint("commands of installation ", i), valueOf(install("fifo", c.signature)), c.commands)
	}
}
