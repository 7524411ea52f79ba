package container

import (
	"encoding/json"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// globalSite runs jobs one after another on a node with global containers and a registry.
type globalSite struct {
	*testJob
	settings containerenv.Settings
	registry *httptest.Server
	image    string
}

func newGlobalSite(t *testing.T) *globalSite {
	s := &globalSite{testJob: newTestJob(t, nil)}
	s.registry = httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(s.registry.Close)
	host := s.registry.Listener.Addr().String()
	s.image = host + "/app:1"
	s.configure(func(settings *containerenv.Settings) {
		settings.Scope, settings.DataDir, settings.CacheDir, settings.Registries = "global", s.dir, s.dir+"/cache", []string{host}
		s.settings = *settings
	})
	return s
}

// push moves the tag to an image whose /etc/marker has a text.
func (s *globalSite) push(marker string) {
	put(s.T, s.dir+"/root/etc/marker", marker+"\n")
	archive, err := exec.Command("tar", "-C", s.dir+"/root", "-cf", "-", ".").Output()
	must(s.T, err)
	image, err := mutate.AppendLayers(empty.Image, static.NewLayer(archive, types.DockerUncompressedLayer))
	must(s.T, err)
	tag, err := name.NewTag(s.image, name.Insecure)
	must(s.T, err)
	must(s.T, remote.Write(tag, image))
}

// job is want in a job of its own.
func (s *globalSite) job(variables, script, want string) {
	s.Helper()
	s.begin()
	s.want(variables+" ROWEL_NODENAME=n1", script, want)
	s.end()
}

func (s *globalSite) cached() []CachedImage {
	images, err := ListImages(s.Context(), s.settings)
	must(s.T, err)
	return images
}

func (s *globalSite) loseImages() {
	for _, image := range s.cached() {
		must(s.T, os.Remove(image.Path))
	}
}

func (s *globalSite) recordOf(name string) string {
	return filepath.Join(s.dir, "rowel-containers-"+strconv.Itoa(os.Getuid()), "n1", name, "layer", "image.json")
}

func TestGlobalContainerOutlivesItsJob(t *testing.T) {
	j := newGlobalSite(t)
	j.want("_NAME=a _IMAGE=image.sqsh", "echo kept >/etc/marker", "")
	j.begin() // beside the first job
	j.want("_NAME=a", "", `container "a" is in use by another job…`)
	j.want("_NAME=a _IMAGE=image.sqsh", "cat /etc/marker", "…gets its own original")
	j.end()
	j.begin()
	j.want("_NAME=a:create _IMAGE=image.sqsh", "", `container "a" already exists…`)
	j.want("_NAME=a", "cat /etc/marker", "kept")
}

func TestGlobalContainerKeepsItsLayerWhenItsFileChanges(t *testing.T) {
	s := newGlobalSite(t)
	s.job("_NAME=a _IMAGE=image.sqsh", "echo work >/kept", "")
	s.squash("other.sqsh", "-all-root", "-noD")
	s.job("_NAME=a _IMAGE=other.sqsh", "cat /kept", "rowel: ignoring --container-image…work")
	must(t, os.Rename(s.dir+"/image.sqsh", s.dir+"/moved.sqsh"))
	s.job("_NAME=a", "echo ran", `container "a" cannot start…[exit status 1]`)
	must(t, os.Rename(s.dir+"/other.sqsh", s.dir+"/image.sqsh"))
	s.job("_NAME=a _IMAGE=image.sqsh", "echo ran", `container "a" cannot start…[exit status 1]`)
	s.job("_NAME=a _IMAGE=moved.sqsh", "cat /kept", "work")
	s.job("_NAME=a", "cat /kept", "work")

	must(t, os.Truncate(s.recordOf("a"), 0))
	s.job("_NAME=a _IMAGE=moved.sqsh", "echo ran", `container "a" cannot start…[exit status 1]`)
	if _, err := os.Stat(filepath.Dir(s.recordOf("a")) + "/upper/kept"); err != nil {
		t.Error(err)
	}
}

func TestGlobalContainerKeepsItsPulledImage(t *testing.T) {
	s := newGlobalSite(t)
	s.push("one")
	named := "_NAME=a _IMAGE=" + s.image
	s.job(named, "echo work >/kept", "rowel: pulling…")
	if removed, err := RemoveImages(t.Context(), s.settings, ""); err != nil || len(removed) > 0 {
		t.Errorf("removing all images removed %v (%v)", removed, err)
	}
	if _, err := RemoveImages(t.Context(), s.settings, s.image); core.KindOf(err) != core.Conflict {
		t.Errorf("removing the container's image: %v", err)
	}
	s.push("two")
	s.job(named, "cat /kept /etc/marker", "work one")

	s.configure(func(settings *containerenv.Settings) {
		*settings = s.settings
		settings.CacheSize = s.cached()[0].Size * 3 / 2
	})
	s.job("_IMAGE="+s.image, "echo ran", "…image cache full…[exit status 1]")

	s.loseImages()
	s.job(named, "cat /kept /etc/marker", "rowel: pulling image …@sha256:… work one")
	s.registry.Close()
	s.job("_NAME=a", "cat /kept", "work")
	s.loseImages()
	s.job("_NAME=a", "echo ran", `…container "a" cannot start…[exit status 1]`)
	if _, err := os.Stat(filepath.Dir(s.recordOf("a")) + "/upper/kept"); err != nil {
		t.Error(err)
	}
}

// 0.4.0 recorded no digest, and kept no image.
func TestGlobalContainerWithoutADigestFindsItsImage(t *testing.T) {
	s := newGlobalSite(t)
	s.push("one")
	s.job("_NAME=a _IMAGE="+s.image, "echo work >/kept", "rowel: pulling…")
	var record struct{ Image, Version string }
	text, err := os.ReadFile(s.recordOf("a"))
	must(t, err)
	must(t, json.Unmarshal(text, &record))
	text, err = json.Marshal(record)
	must(t, err)
	put(t, s.recordOf("a"), string(text))
	s.push("two")
	s.job("_IMAGE="+s.image, "cat /etc/marker", "…two")
	s.job("_NAME=a _IMAGE="+s.image, "cat /kept /etc/marker", "work one")
	s.loseImages()
	s.job("_NAME=a", "cat /kept /etc/marker", "…work one")

	put(t, s.recordOf("a"), string(text))
	s.loseImages()
	s.job("_NAME=a _IMAGE="+s.image, "echo ran", `…container "a" cannot start…[exit status 1]`)
}

func TestRemoveNamed(t *testing.T) {
	s := newGlobalSite(t)
	s.push("one")
	// RemoveNamed reads the node's name from this process's variables.
	named := "_NAME=a _IMAGE=" + s.image + " ROWEL_NODENAME=" + os.Getenv("ROWEL_NODENAME")
	s.want(named+" _MOUNTS=./none", "", "…source path does not exist…")
	s.awaitNothingLeft()
	if kept := s.cached()[0].Containers; len(kept) > 0 {
		t.Errorf("a container that never started keeps its image: %q", kept)
	}
	s.want(named+" _ROOT=0", "mkdir -m 700 /d; echo work >/d/kept; busybox chmod 0 /d", "")
	if err := RemoveNamed(s.settings, "a"); err == nil {
		t.Error("a container was removed while its job ran")
	}
	s.end()
	for name, want := range map[string]core.Kind{"b": core.NotFound, "..": core.Invalid, "a/layer": core.Invalid, "a:exec": core.Invalid} {
		if err := RemoveNamed(s.settings, name); core.KindOf(err) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
	must(t, RemoveNamed(s.settings, "a"))
	if left, _ := filepath.Glob(s.dir + "/rowel-containers-*/*/*"); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
	leases, _ := filepath.Glob(s.dir + "/cache/*/*.lease")
	if len(leases) != 1 {
		t.Fatalf("the keeper has renewed the leases %q", leases)
	}
	must(t, os.Remove(leases[0])) // instead of waiting for it to expire
	_, err := RemoveImages(t.Context(), s.settings, s.image)
	must(t, err)
	s.want(named, "test ! -e /d", "rowel: pulling…app:1")
}
