package pluginsource

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/rowelhq/rowel/core"
)

var (
	signed   = Artifact{Module: []byte("\x00asm one"), Signature: "untrusted comment: x\nRW\n"}
	unsigned = Artifact{Module: signed.Module}
	mine     = core.PluginRef{Name: "mine", Version: "1.0.0+site"}
)

func serve(t *testing.T, handler http.Handler) (host string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// newRepository returns the name of a repository in a new registry, and hides the user's credentials.
func newRepository(t *testing.T) string {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	if err := os.WriteFile(filepath.Join(dir, "config.json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	return "oci://" + serve(t, registry.New(registry.Logger(log.New(io.Discard, "", 0)))) + "/hpc/mine"
}

func fetches(t *testing.T, source, dir, pin string, want Artifact) {
	t.Helper()
	got, err := Fetch(t.Context(), source, dir, pin)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%s: %v\n%s", source, err, diff)
	}
}

func refuses(t *testing.T, source, pin string, kind core.Kind, says string) {
	t.Helper()
	_, err := Fetch(t.Context(), source, "", pin)
	if err == nil || core.KindOf(err) != kind || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "secret") {
		t.Errorf("%s: got %v, want %v with %q", source, err, kind, says)
	}
}

func TestFilesAndURLs(t *testing.T) {
	dir, pin := t.TempDir(), signed.SHA256()
	for name, text := range map[string]string{
		"a.wasm": string(signed.Module), "a.wasm.minisig": signed.Signature, "b.wasm": string(signed.Module),
		"c.wasm": string(signed.Module), "c.wasm.minisig": "<html>not found</html>",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	base := "http://" + serve(t, http.FileServer(http.Dir(dir)))
	fetches(t, "a.wasm", dir, pin, signed)
	fetches(t, filepath.Join(dir, "b.wasm"), "elsewhere", pin, unsigned)
	fetches(t, base+"/a.wasm?download=1", "", pin, signed)
	fetches(t, base+"/b.wasm", "", pin, unsigned)
	fetches(t, base+"/c.wasm", "", pin, unsigned)

	refuses(t, base+"/a.wasm?token=secret", strings.Repeat("0", 64), core.Invalid, "has SHA-256 "+pin)
	refuses(t, base+"/a.wasm", "", core.Invalid, "--sha256 "+pin)
	refuses(t, strings.Replace(base, "//", "//ann:secret@", 1)+"/none.wasm", pin, core.Invalid, "HTTP 404")
	refuses(t, filepath.Join(dir, "none.wasm"), pin, core.Invalid, "none.wasm: no such file")
	refuses(t, "ftp://127.0.0.1/a.wasm", pin, core.Invalid, "unsupported scheme")
}

func TestDownloadsAreBounded(t *testing.T) {
	base := "http://" + serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/endless":
			for chunk := make([]byte, 1<<20); r.Context().Err() == nil; {
				_, _ = w.Write(chunk)
			}
		case "/stalled":
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		case "/dropped":
			panic(http.ErrAbortHandler)
		case "/a.wasm.minisig":
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	refuses(t, base+"/endless", signed.SHA256(), core.Invalid, "too large")
	refuses(t, base+"/dropped?token=secret", signed.SHA256(), core.Unavailable, "check the address")
	refuses(t, base+"/a.wasm", Artifact{}.SHA256(), core.Unavailable, "HTTP 502")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := Fetch(ctx, base+"/stalled", "", signed.SHA256()); core.KindOf(err) != core.Unavailable || !strings.Contains(err.Error(), "timed out") {
		t.Errorf("a stalled download: %v", err)
	}
}

func TestPushedArtifactIsFetchedWithItsSignature(t *testing.T) {
	repository := newRepository(t)
	pushed, err := Push(t.Context(), repository, mine, signed, false)
	if err != nil || pushed.Source != repository+":1.0.0_site" {
		t.Fatalf("%+v, %v", pushed, err)
	}
	fetches(t, pushed.Source, "", signed.SHA256(), signed)
	fetches(t, repository+"@"+pushed.Digest, "", "", signed)
	refuses(t, pushed.Source, "", core.Invalid, "--sha256 "+signed.SHA256())
	refuses(t, repository+":none", signed.SHA256(), core.Invalid, "HTTP 404")
	refuses(t, repository, signed.SHA256(), core.Invalid, "invalid OCI reference")

	if again, err := Push(t.Context(), repository, mine, unsigned, false); err != nil || again != pushed {
		t.Errorf("the same module without its signature: %+v, %v", again, err)
	}
	other := Artifact{Module: []byte("\x00asm two")}
	if _, err := Push(t.Context(), repository, mine, other, false); core.KindOf(err) != core.Conflict {
		t.Errorf("another module under the same tag: %v", err)
	}
	if _, err := Push(t.Context(), repository, mine, other, true); err != nil {
		t.Fatal(err)
	}
	refuses(t, pushed.Source, signed.SHA256(), core.Invalid, "has SHA-256 "+other.SHA256())
}

func TestReferenceNeedsARegistry(t *testing.T) {
	for _, target := range []string{"oci://mine:1", "oci://hpc/mine:1", "r.example/mine:1", "oci://r.example/Mine:1", "oci://"} {
		if CheckTarget(target) == nil {
			t.Errorf("%s is accepted", target)
		}
	}
}

func TestArtifactsOfOtherTools(t *testing.T) {
	repository := newRepository(t)
	publish := func(tag string, files map[string]string) string {
		ref, err := parseReference(repository, tag)
		if err != nil {
			t.Fatal(err)
		}
		manifest := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1}
		if manifest.Config, err = putBlob(ref, []byte("{}"), "application/vnd.oci.empty.v1+json", nil); err != nil {
			t.Fatal(err)
		}
		for title, text := range files {
			layer, err := putBlob(ref, []byte(text), types.OCIUncompressedLayer, nil)
			if err != nil {
				t.Fatal(err)
			}
			layer.Annotations = map[string]string{titleAnnotation: title}
			manifest.Layers = append(manifest.Layers, layer)
		}
		text, _ := json.Marshal(manifest)
		if err := remote.Put(ref, rawManifest(text)); err != nil {
			t.Fatal(err)
		}
		return repository + ":" + tag
	}
	fetches(t, publish("files", map[string]string{"a.wasm": string(signed.Module), "a.wasm.minisig": signed.Signature}), "", signed.SHA256(), signed)
	refuses(t, publish("image", map[string]string{"rootfs.tar": "x"}), signed.SHA256(), core.Invalid, "not a plugin")
}
