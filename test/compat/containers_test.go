package compat

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/rowelhq/rowel/test/testenv"
)

// fixtureImage is only ever requested from the test's own registry, which is its mirror and the only permitted one.
const fixtureImage = "registry.invalid/app:1"

// containerNode is a cluster whose node has global containers. Its images have no programs: steps mount busybox.
type containerNode struct {
	*cluster
	mirror, busybox string
}

// TestContainerFixtures runs steps in the image cache and the global containers that each release wrote. An archive has:
//
//	images/       the cache, with fixtureImage
//	containers/   "pulled" on that image, and "file" on app.sqsh
//	images.txt    from rowel image list
func TestContainerFixtures(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		if release.Level < 6 {
			return
		}
		archive := filepath.Join(sourceTree(t), "test/compat/testdata", release.Name+"-containers.tar.gz")
		if _, err := os.Stat(archive); err != nil && *update {
			newContainerNode(t, release.Binary(t)).record(archive)
		} else if err != nil {
			t.Fatalf("%v; run: make compat TESTFLAGS=-update", err)
		}
		newContainerNode(t, testenv.Binary(t)).test(archive)
	})
}

func newContainerNode(t *testing.T, binary string) *containerNode {
	if runtime.GOARCH != "amd64" {
		testenv.Missing(t, "amd64, the architecture of the recorded image")
	}
	if _, err := exec.LookPath("crun"); err != nil {
		testenv.Program(t, "runc", "runc")
	}
	testenv.Program(t, "mksquashfs", "squashfs-tools")
	mirror := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(mirror.Close)
	n := &containerNode{newCluster(t, binary), mirror.Listener.Addr().String(), testenv.Program(t, "busybox", "busybox-static")}
	n.agentBlocks = fmt.Sprintf(`containers {
  scope      = "global"
  data_dir   = %q
  cache_dir  = %q
  registries = [%q]
  mirrors    = { "registry.invalid" = %[3]q }
}
`, n.dir, n.dir+"/cache", n.mirror)
	n.start("controller")
	n.start("agent")
	n.await("n1", "nodes")
	return n
}

// userDirs returns the directories whose names have the user's ID, by their names in an archive.
func userDirs() map[string]string {
	return map[string]string{"images": fmt.Sprint("cache/", os.Getuid()), "containers": fmt.Sprint("rowel-containers-", os.Getuid())}
}

// push moves the tag to an image whose files /a and /b have a text.
func (n *containerNode) push(text string) {
	var archive bytes.Buffer
	files := tar.NewWriter(&archive)
	for _, file := range []string{"a", "b"} {
		check(n.t, files.WriteHeader(&tar.Header{Name: file, Mode: 0o644, Size: int64(len(text))}))
		_, err := io.WriteString(files, text)
		check(n.t, err)
	}
	check(n.t, files.Close())
	image, err := mutate.AppendLayers(empty.Image, static.NewLayer(archive.Bytes(), types.DockerUncompressedLayer))
	check(n.t, err)
	tag, err := name.NewTag(n.mirror+"/app:1", name.Insecure)
	check(n.t, err)
	check(n.t, remote.Write(tag, image))
}

// want runs a script in a container, and compares its output.
func (n *containerNode) want(output, script string, options ...string) {
	n.t.Helper()
	run := []string{"run", "--container-mounts", n.busybox + ":/bin/sh"}
	if got := n.rowel(slices.Concat(run, options, []string{"/bin/sh", "-c", script})...); got != output {
		n.t.Errorf("%q printed %q, want %q", options, got, output)
	}
}

func (n *containerNode) images() (list struct {
	Images []struct {
		Names                []string
		Digest, Architecture string
		Size                 int64 `json:"size_bytes"`
	}
},
) {
	check(n.t, json.Unmarshal([]byte(n.rowel("image", "list", "--config=agent.hcl", "--json")), &list))
	return list
}

func (n *containerNode) record(archive string) {
	n.push("old")
	n.rowel("image", "pull", "--config=agent.hcl", "--output=app.sqsh", fixtureImage)
	for container, image := range map[string]string{"pulled": fixtureImage, "file": "./app.sqsh"} {
		n.want("", "echo work >/kept; rm /b", "--container-name", container, "--container-image", image)
	}
	n.await(`^$`, "squeue", "--noheader")
	writeFile(n.t, n.dir, "images.txt", fmt.Sprint(n.images()))
	for packed, dir := range userDirs() {
		check(n.t, os.Rename(filepath.Join(n.dir, dir), filepath.Join(n.dir, packed)))
	}
	run(n.t, n.dir, "tar", "-czf", archive, "images", "containers", "app.sqsh", "images.txt")
}

func (n *containerNode) test(archive string) {
	run(n.t, n.dir, "tar", "--no-same-owner", "-xzf", archive)
	for packed, dir := range userDirs() {
		check(n.t, os.Rename(filepath.Join(n.dir, packed), filepath.Join(n.dir, dir)))
	}
	released, err := os.ReadFile(filepath.Join(n.dir, "images.txt"))
	check(n.t, err)
	images := n.images()
	if fmt.Sprint(images) != string(released) {
		n.t.Fatalf("the cache has %v, want %s", images, released)
	}
	n.want("oldold", "cat /a /b", "--container-image", strings.TrimSuffix(fixtureImage, ":1")+"@"+images.Images[0].Digest)

	n.push("new")
	n.want("newnew", "cat /a /b", "--container-image", fixtureImage)
	const read = "cat /a /kept; test ! -e /b"
	n.want("oldwork\n", read, "--container-name=pulled", "--container-image", fixtureImage)
	n.want("oldwork\n", read, "--container-name=file", "--container-image=./app.sqsh") // its path has changed
	n.await(`"containers": \[\s*"n1/pulled"`, "image", "list", "--config=agent.hcl", "--json")
	n.await("^Removed pulled file\n$", "run", n.binary, "image", "remove", "--container", "pulled", "file")
}
