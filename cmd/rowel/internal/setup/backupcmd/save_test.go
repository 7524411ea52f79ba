package backupcmd

import (
	"bytes"
	"compress/flate"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"github.com/urfave/cli/v2"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// unreadableSnapshot returns an intact snapshot whose state this version cannot decode.
func unreadableSnapshot(level uint32) []byte {
	label, _ := proto.Marshal(&wire.SnapshotLabel{Index: 7, ClusterId: "abc", Cluster: "future", Version: "9.0.0", FeatureLevel: level})
	header := binary.LittleEndian.AppendUint32([]byte("RWLSNAP2"), uint32(len(label)))
	header = append(header, label...)
	header = binary.LittleEndian.AppendUint32(header, crc32.Checksum(header, crc32.MakeTable(crc32.Castagnoli)))
	file := bytes.NewBuffer(header)
	state, _ := flate.NewWriter(file, flate.NoCompression)
	_, _ = io.WriteString(state, strings.Repeat("a newer state ", 100_000))
	_ = state.Close()
	sum := sha256.Sum256(file.Bytes())
	return append(file.Bytes(), sum[:]...)
}

// serveSnapshot returns the address of a controller that has this snapshot, and an empty history.
func serveSnapshot(t *testing.T, snapshot []byte) string {
	save := func(_ context.Context, _ *connect.Request[wire.SaveSnapshotRequest], to *connect.ServerStream[wire.SaveSnapshotResponse]) error {
		if err := to.Send(&wire.SaveSnapshotResponse{Part: &wire.SaveSnapshotResponse_Size{Size: uint64(len(snapshot))}}); err != nil {
			return err
		}
		return to.Send(&wire.SaveSnapshotResponse{Part: &wire.SaveSnapshotResponse_Data{Data: snapshot}})
	}
	empty := func(context.Context, *connect.Request[wire.ImportBatch], *connect.ServerStream[wire.ImportBatch]) error {
		return nil
	}
	routes := http.NewServeMux()
	routes.Handle(wireconnect.SnapshotServiceSaveProcedure, connect.NewServerStreamHandler("", save))
	routes.Handle(wireconnect.BackupKeyServiceListProcedure, http.NotFoundHandler()) // as in 0.7.0
	routes.Handle("/", connect.NewServerStreamHandler("", empty))
	listener, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: routes, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return "unix:" + listener.Addr().String()
}

func TestSaveKeepsANewerStateIfItIsIntact(t *testing.T) {
	run := func(args ...string) (string, error) {
		var out strings.Builder
		app := cli.App{Commands: []*cli.Command{Backup(), Snapshot()}, Writer: &out, ErrWriter: &out, ExitErrHandler: func(*cli.Context, error) {}}
		err := app.RunContext(t.Context(), append([]string{"rowel"}, args...))
		return out.String(), err
	}
	newer := unreadableSnapshot(wire.FeatureLevel + 1)
	corrupt := bytes.Replace(newer, []byte("state"), []byte("State"), 1)
	for _, kind := range []string{"snapshot", "backup"} {
		path, address := filepath.Join(t.TempDir(), kind), serveSnapshot(t, newer)
		if out, err := run(kind, "save", "--address", address, path); err != nil || !strings.Contains(out, "up to entry 7: a state of version 9.0.0") {
			t.Fatalf("%s save: %v\n%s", kind, err, out)
		}
		for name, bad := range map[string][]byte{"corrupt": corrupt, "not newer": unreadableSnapshot(wire.FeatureLevel)} {
			if _, err := run(kind, "save", "--address", serveSnapshot(t, bad), path); core.KindOf(err) != core.Invalid {
				t.Errorf("%s save of a state that is %s: %v", kind, name, err)
			}
		}
		if saved, err := os.ReadFile(path); !bytes.Contains(saved, newer) {
			t.Errorf("the %s lacks the controller's bytes: %v", kind, err)
		}
		if out, err := run(kind, "inspect", path); err != nil || !strings.Contains(out, "Checksum  valid") || strings.Contains(out, "Nodes") {
			t.Errorf("%s inspect: %v\n%s", kind, err, out)
		}
		if _, err := run(kind, "restore", "--address", address, path); core.KindOf(err) != core.Invalid {
			t.Errorf("%s restore: %v", kind, err)
		}
	}
}
