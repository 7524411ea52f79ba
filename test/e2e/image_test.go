package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// pushImage publishes an image with one layer, the variable OF_IMAGE and the working directory /work.
func pushImage(t *testing.T, reference string, archive []byte, options ...remote.Option) {
	t.Helper()
	testenv.Program(t, "mksquashfs", "squashfs-tools")
	image, err := mutate.AppendLayers(empty.Image, static.NewLayer(archive, types.DockerUncompressedLayer))
	if err != nil {
		t.Fatal(err)
	}
	if image, err = mutate.Config(image, v1.Config{Env: []string{"OF_IMAGE=image"}, WorkingDir: "/work"}); err != nil {
		t.Fatal(err)
	}
	tag, err := name.NewTag(reference, name.Insecure)
	if err == nil {
		err = remote.Write(tag, image, options...)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Two nodes that share a cache pull through a mirror, which is Debian's registry with a password.
func TestJobsPullFromARegistry(t *testing.T) {
	t.Parallel()
	files := t.TempDir()
	busyboxImage(t, files, nil)
	archive, err := exec.Command("tar", "-C", filepath.Join(files, "root"), "-cf", "-", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	address, _ := dockerRegistry(t)
	login := remote.WithAuth(&authn.Basic{Username: "ann", Password: "secret"})
	pushImage(t, address+"/library/app:1", archive, login)
	pushImage(t, address+"/library/app:2", append(archive, make([]byte, 512)...), login)

	var tags, blobs atomic.Int32
	var hang atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/manifests/1") {
			tags.Add(1)
		}
		if strings.Contains(r.URL.Path, "/blobs/") {
			if blobs.Add(1); hang.Load() {
				<-r.Context().Done()
				return
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(mirror.Close)

	c := newCluster(t, 1, "")
	cache := filepath.Join(c.dir, "images")
	for _, node := range []string{"n1", "n2"} {
		c.addAgent(node, 2, fmt.Sprintf("}\ncontainers {\ncache_dir = %q\nregistries = [%q]\nmirrors = { \"docker.io\" = %[2]q }",
			cache, mirror.Listener.Addr().String()))
	}
	writeFile(t, files, ".credentials", "machine 127.0.0.1 login ann password secret\n", 0o600)
	export := "--export=ALL,ENROOT_CONFIG_PATH=" + files

	stdout, stderr, code := cli(t, c, "", "run", "-N2", "-n4", export, "--container-image=app:1", "/bin/sh", "-c", "echo $OF_IMAGE $PWD")
	if code != 0 || stdout != strings.Repeat("image /work\n", 4) || strings.Count(stderr, "pulling") != 1 || strings.Contains(stderr, "\r") {
		t.Fatalf("exit code %d, output %q\n%s", code, stdout, stderr)
	}
	_, stderr, code = cli(t, c, "", "run", "-N2", export, "--container-image=docker://docker.io#library/app:1", "/bin/true")
	if code != 0 || strings.Contains(stderr, "pulling") || tags.Load() != 2 || blobs.Load() != 2 {
		t.Errorf("two jobs asked for %d tags and %d blobs; exit code %d\n%s", tags.Load(), blobs.Load(), code, stderr)
	}
	_, stderr, code = cli(t, c, "", "run", "--export=ALL,ROWEL_JOB_RECORD=/none/jobs/1", "--container-image="+address+"#library/app:1", "true")
	if code != 65 || !strings.Contains(stderr, "registry not permitted") {
		t.Errorf("another registry: exit code %d\n%s", code, stderr)
	}
	if _, stderr, code = cli(t, c, "", "run", "--container-image=ann:secret@"+address+"#app", "true"); code == 0 || strings.Contains(stderr, "secret") {
		t.Errorf("a password in the name: exit code %d\n%s", code, stderr)
	}

	hang.Store(true)
	job := c.script("cancelled", fmt.Sprintf("%s run %s --container-image=app:2 /bin/true", rowel, export))
	id := c.submit(job)[0]
	eventually(t, hangTimeout, "the download hangs", func() bool { return blobs.Load() > 2 })
	c.cancel(id)
	if ended := c.finish(id, hangTimeout); ended.State != core.JobCancelled {
		t.Errorf("the job ended %s", ended.State)
	}
	hang.Store(false)
	if stdout, stderr, _ = cli(t, c, "", "run", rowel, "image", "list", "--noheader"); strings.Count(stdout, "\n") != 1 {
		t.Errorf("the cache has:\n%s%s", stdout, stderr)
	}
	if left, _ := os.ReadDir(filepath.Join(cache, fmt.Sprint(os.Getuid()))); len(left) != 6 {
		t.Errorf("want an image with its lock, lease and name, the cache's lock and the pins, got %v", left)
	}

	// The outer step gives the inner srun a terminal.
	stdout, stderr, code = inTerminal(t, c, "run --pty "+rowel+" run --overlap '"+export+"' --container-image=app:2 /bin/true")
	if code != 0 || strings.Count(stdout, "pulling image docker.io/library/app:2") != 1 || !strings.Contains(stdout, "\rdone") {
		t.Errorf("on a terminal: exit code %d, output %q\n%s", code, stdout, stderr)
	}
}
