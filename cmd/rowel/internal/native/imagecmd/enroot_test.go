package imagecmd

import (
	"io"
	"log"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core/agent/container"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestEnrootImport(t *testing.T) {
	testenv.Program(t, "mksquashfs", "squashfs-tools")
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	host := server.Listener.Addr().String()
	image, err := random.Image(10, 1)
	if err != nil {
		t.Fatal(err)
	}
	tag, err := name.NewTag(host+"/team/app:1", name.Insecure)
	if err == nil {
		err = remote.Write(tag, image)
	}
	if err != nil {
		t.Fatal(err)
	}
	settings := containerenv.DefaultSettings()
	settings.CacheDir, settings.Registries = t.TempDir(), []string{host}
	load := func(string) (containerenv.Settings, error) { return settings, nil }
	for _, test := range []struct {
		words string
		code  int
	}{
		{"import URI", 0},
		{"import URI", 1},
		{"import -a x86_64 -o own.sqsh -- URI", 0},
		{"import -o own.sqsh URI", 1},
		{"import -a vax -o other.sqsh URI", 64},
		{"import ./file", 65},
		{"import", 64},
		{"start x", 64},
		{"list --fancy", 64},
	} {
		var stdout, stderr strings.Builder
		app := command.NewApp("", nil, []*cli.Command{Enroot(load)})
		app.Writer, app.ErrWriter = &stdout, &stderr
		words := strings.Fields("enroot " + strings.Replace(test.words, "URI", "docker://"+host+"#team/app:1", 1))
		if code := command.Run(app, words); code != test.code || stdout.Len() > 0 {
			t.Errorf("%s: exit code %d, want %d; output %q\n%s", test.words, code, test.code, &stdout, &stderr)
		}
	}
	for _, file := range []string{"team+app+1.sqsh", "own.sqsh"} {
		if content, err := os.ReadFile(file); !strings.HasPrefix(string(content), "hsqs") {
			t.Errorf("%s is no squashfs (%v)", file, err)
		}
	}
}

func TestEnrootFileNames(t *testing.T) {
	digest := "sha256:" + strings.Repeat("0", 64)
	for image, want := range map[string]string{
		"docker://ubuntu":                        "ubuntu",
		"docker://ubuntu:latest":                 "ubuntu+latest",
		"docker://ubuntu@" + digest:              "ubuntu+" + digest,
		"docker://ann@example.org#library/app:1": "library+app+1",
		"dockerd://team/app:1":                   "team+app+1",
	} {
		if got, err := container.ImageFileName(image); err != nil || got != want+".sqsh" {
			t.Errorf("%s: %q (%v), want %s.sqsh", image, got, err, want)
		}
	}
}
