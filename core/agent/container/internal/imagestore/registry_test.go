package imagestore

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/test/testenv"
)

const childVariable = "IMAGESTORE_TEST_REQUEST"

// TestMain hides the user's credentials and caches. With childVariable it is a task that opens an image.
func TestMain(m *testing.M) {
	if text := os.Getenv(childVariable); text != "" {
		os.Exit(child(text))
	}
	home, err := os.MkdirTemp("", "home")
	if err != nil {
		panic(err)
	}
	for _, name := range strings.Fields("HOME DOCKER_CONFIG XDG_CONFIG_HOME XDG_CACHE_HOME XDG_RUNTIME_DIR ENROOT_CONFIG_PATH REGISTRY_AUTH_FILE") {
		os.Setenv(name, home)
	}
	defer os.RemoveAll(home)
	m.Run()
}

// fakeRegistry serves the repositories of any name from one store.
type fakeRegistry struct {
	*httptest.Server
	host string

	mu       sync.Mutex
	content  map[string][]byte // by digest or tag
	requests []string
	fault    func(http.ResponseWriter, *http.Request) (handled bool)
}

func newFakeRegistry(t *testing.T, start func(*httptest.Server)) *fakeRegistry {
	testenv.Program(t, "mksquashfs", "squashfs-tools")
	f := &fakeRegistry{content: map[string][]byte{}}
	f.Server = httptest.NewUnstartedServer(f)
	start(f.Server)
	t.Cleanup(f.Close)
	f.host = f.Listener.Addr().String()
	return f
}

func plainRegistry(t *testing.T) *fakeRegistry { return newFakeRegistry(t, (*httptest.Server).Start) }

func (f *fakeRegistry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	f.requests = append(f.requests, r.Method+" "+r.URL.Path+" "+r.Header.Get("Authorization")+r.Header.Get("Range"))
	content, found := f.content[path.Base(r.URL.Path)]
	fault := f.fault
	f.mu.Unlock()
	switch {
	case fault != nil && fault(w, r), r.URL.Path == "/v2/":
	case !found:
		http.Error(w, `{"errors":[{"code":"MANIFEST_UNKNOWN","message":"unknown"}]}`, http.StatusNotFound)
	default:
		w.Header().Set("Docker-Content-Digest", digestOf(content).String())
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	}
}

func (f *fakeRegistry) setFault(fault func(http.ResponseWriter, *http.Request) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = fault
}

// count returns the number of requests that contain a text.
func (f *fakeRegistry) count(text string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Count(strings.Join(f.requests, "\n"), text)
}

func digestOf(content []byte) v1.Hash {
	digest, _, _ := v1.SHA256(bytes.NewReader(content))
	return digest
}

func (f *fakeRegistry) store(content []byte, names ...string) v1.Descriptor {
	f.mu.Lock()
	defer f.mu.Unlock()
	d := v1.Descriptor{Digest: digestOf(content), Size: int64(len(content))}
	for _, name := range append(names, d.Digest.String()) {
		f.content[name] = content
	}
	return d
}

func (f *fakeRegistry) storeJSON(value any, names ...string) v1.Descriptor {
	text, _ := json.Marshal(value)
	return f.store(text, names...)
}

func (f *fakeRegistry) pushConfigured(tag string, config v1.ConfigFile, layers ...*bytes.Buffer) v1.Descriptor {
	config.OS, config.Architecture = "linux", cmp.Or(config.Architecture, runtime.GOARCH)
	m := v1.Manifest{SchemaVersion: 2, Config: f.storeJSON(config)}
	m.Config.MediaType = types.OCIConfigJSON
	for _, layer := range layers {
		m.Layers = append(m.Layers, f.store(layer.Bytes()))
	}
	return f.storeJSON(m, tag)
}

func (f *fakeRegistry) push(tag string, layers ...*bytes.Buffer) v1.Descriptor {
	return f.pushConfigured(tag, v1.ConfigFile{}, layers...)
}

// noise returns a layer that does not compress.
func noise(t *testing.T, size int) *bytes.Buffer {
	content := make([]byte, size)
	rand.Read(content)
	return archive(t, [2]string{"noise", "." + string(content)})
}

func marked(t *testing.T, text string) *bytes.Buffer { return archive(t, [2]string{"marker", text}) }

// site is the configuration of nodes that share a cache.
type site struct {
	t *testing.T
	containerenv.Settings
}

// newSite permits only loopback registries, so that no mistake reaches the internet.
func newSite(t *testing.T, registries ...*fakeRegistry) *site {
	s := &site{t, containerenv.Settings{CacheDir: t.TempDir(), Registries: []string{}, StallTimeout: time.Minute}}
	for _, r := range registries {
		s.Registries = append(s.Registries, r.host)
	}
	return s
}

// job returns the request of a new job on one node.
func (s *site) job(name string, environment ...string) Request {
	return Request{Name: name, Scratch: s.t.TempDir(), Settings: s.Settings, Environment: environment}
}

func (s *site) open(r Request) *Image {
	s.t.Helper()
	image, err := Open(s.t.Context(), r)
	must(s.t, err)
	s.t.Cleanup(func() { image.Close() })
	return image
}

// fails expects an error with some text, and nothing new in the cache.
func (s *site) fails(r Request, want string) error {
	s.t.Helper()
	before := s.files()
	image, err := Open(s.t.Context(), r)
	if err == nil {
		image.Close()
		s.t.Fatalf("%s was opened, want %q", r.Name, want)
	}
	if !strings.Contains(err.Error(), want) {
		s.t.Errorf("%s: %v, want %q", r.Name, err, want)
	}
	if after := s.files(); after != before {
		s.t.Errorf("%s left %q in the cache, which had %q", r.Name, after, before)
	}
	return err
}

func (s *site) dir() string { return filepath.Join(s.CacheDir, fmt.Sprint(os.Geteuid())) }

func (s *site) files() (names string) {
	entries, _ := os.ReadDir(s.dir())
	for _, entry := range entries {
		if entry.Name() != "cache.lock" && entry.Name() != "jobs" {
			names += entry.Name() + " "
		}
	}
	return names
}

func (s *site) cached() (names string) {
	images, err := List(s.t.Context(), s.Settings)
	must(s.t, err)
	for _, image := range images {
		for _, name := range image.Names {
			names += name[strings.LastIndexByte(name, ':')+1:]
		}
	}
	return names
}

// extract unpacks a squashfs file with the standard tool.
func extract(t *testing.T, file string) (root string) {
	t.Helper()
	root = filepath.Join(t.TempDir(), "root")
	if out, err := exec.Command(testenv.Program(t, "unsquashfs", "squashfs-tools"), "-d", root, file).CombinedOutput(); err != nil {
		t.Fatalf("unsquashfs: %v\n%s", err, out)
	}
	return root
}

// contents returns a tree in the notation of archive, without enroot's files and the directories that are not empty.
func contents(t *testing.T, root string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		name := strings.TrimPrefix(file, root+"/")
		delete(files, path.Dir(name)+"/")
		switch {
		case err != nil || file == root:
		case strings.Contains(" etc/environment etc/fstab etc/rc etc/rc.local ", " "+name+" ") || name == "etc":
		case entry.IsDir():
			files[name+"/"] = ""
		case entry.Type() == fs.ModeSymlink:
			target, _ := os.Readlink(file)
			files[name] = "-> " + target
		default:
			text, _ := os.ReadFile(file)
			files[name] = string(text)
		}
		return err
	}))
	return files
}

func markerOf(t *testing.T, image *Image) string {
	t.Helper()
	return contents(t, extract(t, image.File.Name()))["marker"]
}

func put(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o755))
}
