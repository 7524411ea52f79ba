package guestbuild

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestBuildDownloadsOnlyVerifiedDependencies(t *testing.T) {
	testenv.Slow(t)
	const goMod, name, source = "module example.com/dep\n", "example.com/dep@v1.0.0/dep.go", "package dep\n"
	var archive bytes.Buffer
	writer := zip.NewWriter(&archive)
	file, _ := writer.Create(name)
	fmt.Fprint(file, source)
	writer.Close()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, kind, _ := strings.Cut(r.URL.Path, "v1.0.0.")
		fmt.Fprint(w, map[string]string{"mod": goMod, "zip": archive.String(), "info": `{"Version":"v1.0.0"}`}[kind])
	}))
	defer proxy.Close()
	t.Setenv("GOPROXY", proxy.URL)
	t.Setenv("GONOPROXY", "none")
	checksum := func(name, content string) string {
		sum := sha256.Sum256(fmt.Appendf(nil, "%x  %s\n", sha256.Sum256([]byte(content)), name))
		return base64.StdEncoding.EncodeToString(sum[:])
	}
	for pinned, want := range map[string]string{source: "<nil>", "package other\n": "checksum mismatch"} {
		t.Setenv("GOMODCACHE", t.TempDir())
		builder := Builder{CacheDirs: []string{t.TempDir() + "/cache"}, Files: map[string][]byte{
			"go.mod": []byte("module guest\ngo 1.26.0\nrequire example.com/dep v1.0.0\n"),
			"go.sum": fmt.Appendf(nil, "example.com/dep v1.0.0 h1:%s\nexample.com/dep v1.0.0/go.mod h1:%s\n",
				checksum(name, pinned), checksum("go.mod", goMod)),
			"rule/main.go": []byte("package main\nimport _ \"example.com/dep\"\nfunc main() {}\n"),
		}}
		if _, err := builder.Build(t.Context(), "rule"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
