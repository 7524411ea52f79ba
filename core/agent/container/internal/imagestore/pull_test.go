package imagestore

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

func TestImageIsPulledOnceAndThenNeedsLittleOrNoNetwork(t *testing.T) {
	r := plainRegistry(t)
	digest := r.push("1", marked(t, "one")).Digest
	s := newSite(t, r)
	for _, name := range []string{r.host + "#team/app:1", "docker://" + r.host + "/team/app:1"} {
		if got := markerOf(t, s.open(s.job(name))); got != "one" || r.count("/blobs/") != 2 || r.count("GET /v2/team/app/manifests") != 1 {
			t.Errorf("%s has %q after %q", name, got, r.requests)
		}
	}
	requests := r.count("/v2/")
	if s.open(s.job(r.host + "/other@" + digest.String())); r.count("/v2/") != requests {
		t.Errorf("a cached digest was requested: %q", r.requests)
	}
	r.Close()
	var warning bytes.Buffer
	job := s.job(r.host + "/team/app:1")
	job.Progress = &warning
	if s.open(job); !strings.Contains(warning.String(), "warning: using the cached") {
		t.Errorf("without the registry: %q", &warning)
	}
	if _, err := Pull(t.Context(), job, ""); err == nil {
		t.Error("an explicit pull succeeded without the registry")
	}
}

// tasks returns the requests of a step with two tasks on each of three nodes.
func (s *site) tasks(name string, job, step int) (requests []Request) {
	for node := range 3 {
		r := s.job(name)
		for local := range 2 {
			r.Progress = new(bytes.Buffer)
			r.Environment = strings.Fields(fmt.Sprintf("ROWEL_JOB_ID=%d ROWEL_STEP_ID=%d SLURM_STEP_ID=%[2]d SLURM_PROCID=%d "+
				"ROWEL_JOB_NUM_NODES=3 ROWEL_JOB_START_TIME=1700000000", job, step, 2*node+local))
			requests = append(requests, r)
		}
	}
	return requests
}

func openAll(ctx context.Context, requests []Request) error {
	var tasks errgroup.Group
	for _, r := range requests {
		tasks.Go(func() error {
			image, err := Open(ctx, r)
			if err != nil {
				return err
			}
			return image.Close()
		})
	}
	return tasks.Wait()
}

func TestJobOnManyNodesAsksOnceAndKeepsItsDigest(t *testing.T) {
	r := plainRegistry(t)
	r.push("1", marked(t, "old"))
	s, name := newSite(t, r), r.host+"/app:1"
	must(t, openAll(t.Context(), s.tasks(name, 1, 0)))
	if r.count("/manifests/1") != 1 || r.count("/blobs/") != 2 {
		t.Errorf("six tasks made the requests %q", r.requests)
	}
	single := s.job(name)
	s.open(single)
	r.push("1", marked(t, "new"))
	for want, requests := range map[string][]Request{"old": {s.tasks(name, 1, 1)[5], single}, "new": {s.tasks(name, 2, 0)[0], s.job(name)}} {
		for _, request := range requests {
			if got := markerOf(t, s.open(request)); got != want {
				t.Errorf("%v got the %s image", request.Environment, got)
			}
		}
	}
}

func TestStepFailsOnceAndTheNextTriesAgain(t *testing.T) {
	r := plainRegistry(t)
	s, name := newSite(t, r), r.host+"/app:1"
	if err := openAll(t.Context(), s.tasks(name, 1, 0)); err == nil || r.count("HEAD") != 1 {
		t.Errorf("%v after %q", err, r.requests)
	}
	r.push("1", marked(t, "late"))
	must(t, openAll(t.Context(), s.tasks(name, 1, 1)))
}

// blockLayer makes a download stop in the middle until it is cancelled or released.
func (f *fakeRegistry) blockLayer(layer *bytes.Buffer) (blocked <-chan struct{}, release func()) {
	begun, released := make(chan struct{}, 100), make(chan struct{})
	f.setFault(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, digestOf(layer.Bytes()).Hex) {
			return false
		}
		w.Write(layer.Bytes()[:layer.Len()/2])
		w.(http.Flusher).Flush()
		begun <- struct{}{}
		select {
		case <-r.Context().Done():
		case <-released:
			w.Write(layer.Bytes()[layer.Len()/2:])
		}
		return true
	})
	return begun, sync.OnceFunc(func() { close(released) })
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

func TestFirstTaskShowsTheProgressOfAnotherNode(t *testing.T) {
	r, layer := plainRegistry(t), noise(t, 1<<20)
	r.push("1", layer)
	blocked, release := r.blockLayer(layer)
	s := newSite(t, r)
	tasks := s.tasks(r.host+"/app:1", 1, 0)
	var puller errgroup.Group
	puller.Go(func() error { return openAll(t.Context(), tasks[5:]) })
	<-blocked
	var shown bytes.Buffer
	tasks[0].Environment = append(tasks[0].Environment, containerenv.Progress+"=1")
	tasks[0].Progress = writerFunc(func(p []byte) {
		if shown.Write(p); bytes.Contains(p, []byte("\rdownloading 1.0 MiB: ")) {
			release()
		}
	})
	s.open(tasks[0])
	must(t, puller.Wait())
	if text := shown.String(); strings.Count(text, "pulling image") != 1 || !strings.HasSuffix(text, "\n") || fmt.Sprint(tasks[5].Progress) != "" {
		t.Errorf("the first task showed %q, and the last %q", text, tasks[5].Progress)
	}

	r.push("2", marked(t, "two"))
	for step, want := range []string{"rowel: pulling image " + r.host + "/app:2\n", ""} {
		tasks = s.tasks(r.host+"/app:2", 2, step)
		s.open(tasks[5])
		if s.open(tasks[0]); fmt.Sprint(tasks[0].Progress) != want {
			t.Errorf("step %d without a terminal: %q", step, tasks[0].Progress)
		}
	}
}

func child(text string) int {
	r := Request{Name: os.Args[1]}
	err := json.Unmarshal([]byte(text), &r.Settings)
	if result, unset := strconv.Atoi(os.Getenv(flockVariable)); err == nil && unset == nil {
		err = stubFlock(uint32(result))
	}
	if err == nil {
		_, err = Open(context.Background(), r)
	}
	fmt.Print(err)
	return 1
}

func TestSignalDuringAPull(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGSTOP} {
		t.Run(signal.String(), func(t *testing.T) {
			r, layer := plainRegistry(t), noise(t, 1<<18)
			r.push("1", layer)
			blocked, release := r.blockLayer(layer)
			s := newSite(t, r)
			request, err := json.Marshal(s.Settings)
			must(t, err)
			task := exec.Command(os.Args[0], r.host+"/app:1")
			var output bytes.Buffer
			task.Env, task.Stdout = append(os.Environ(), childVariable+"="+string(request)), &output
			must(t, task.Start())
			<-blocked
			must(t, task.Process.Signal(signal))
			if signal == syscall.SIGSTOP { // a suspended job does not hold up the others
				defer task.Wait()
				defer task.Process.Kill()
				release()
				p, err := newPuller(s.job(""), reference{registry: r.host, repository: "app", tag: "1"})
				must(t, err)
				p.patience, p.cache = time.Millisecond, &cache{dir: s.dir()}
				image, err := p.forJob(t.Context())
				must(t, err)
				must(t, image.Close())
				return
			}
			_ = task.Wait()
			if signal == syscall.SIGKILL {
				r.push("2", marked(t, "two"))
				s.open(s.job(r.host + "/app:2")).Close()
				_, err := Remove(t.Context(), s.Settings, r.host+"/app:2")
				must(t, err)
			} else if !strings.HasPrefix(output.String(), "pull cancelled") {
				t.Errorf("the task wrote %q", &output)
			}
			if left := s.files(); left != "" {
				t.Errorf("left: %s", left)
			}
		})
	}
}

func TestFaultsOfARegistry(t *testing.T) {
	layer := noise(t, 1<<16)
	isLayer := func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, digestOf(layer.Bytes()).Hex) }
	for want, fault := range map[string]func(http.ResponseWriter, *http.Request) bool{
		"digest mismatch: blob": func(w http.ResponseWriter, r *http.Request) bool {
			if isLayer(r) {
				w.Write(make([]byte, layer.Len()))
			}
			return isLayer(r)
		},
		"digest mismatch: the manifest": func(w http.ResponseWriter, r *http.Request) bool {
			return strings.Contains(r.URL.Path, "/manifests/sha256:") && json.NewEncoder(w).Encode("other") == nil
		},
		"is truncated or corrupt after 1000 of": func(w http.ResponseWriter, r *http.Request) bool {
			if isLayer(r) {
				w.Header().Set("Content-Length", fmt.Sprint(layer.Len()))
				w.Write(layer.Bytes()[:1000])
			}
			return isLayer(r)
		},
		"rate limit exceeded (HTTP 429), retry after 1h": func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		},
		"access denied (HTTP 403, no [0m entry)": func(w http.ResponseWriter, _ *http.Request) bool {
			http.Error(w, `{"errors":[{"message":"no\u001b[0m entry"}]}`, http.StatusForbidden)
			return true
		},
		"too many redirects": func(w http.ResponseWriter, r *http.Request) bool {
			if isLayer(r) {
				http.Redirect(w, r, r.URL.Path, http.StatusFound)
			}
			return isLayer(r)
		},
		"timed out: no data for": func(_ http.ResponseWriter, r *http.Request) bool {
			<-r.Context().Done()
			return true
		},
	} {
		t.Run(want, func(t *testing.T) {
			r := plainRegistry(t)
			r.push("1", layer)
			r.setFault(fault)
			s := newSite(t, r)
			if strings.HasPrefix(want, "timed out") {
				s.StallTimeout = 50 * time.Millisecond
			}
			s.fails(s.job(r.host+"/app:1"), want)
		})
	}
	r := plainRegistry(t)
	s := newSite(t, r)
	s.fails(s.job(r.host+"/app:none"), "image not found")
	s.fails(s.job(r.host+"/app@sha256:"+strings.Repeat("0", 64)), "image not found")
	r.Close()
	s.fails(s.job(r.host+"/app:1"), "connection refused")
}

func TestBrokenDownloadIsResumed(t *testing.T) {
	r, layer := plainRegistry(t), noise(t, 1<<16)
	r.push("1", layer)
	var broken atomic.Bool
	r.setFault(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, digestOf(layer.Bytes()).Hex) || broken.Swap(true) {
			return false
		}
		w.Header().Set("Content-Length", fmt.Sprint(layer.Len()))
		w.Write(layer.Bytes()[:5000])
		return true
	})
	s := newSite(t, r)
	if s.open(s.job(r.host + "/app:1")); r.count("bytes=5000-") != 1 {
		t.Errorf("requests: %q", r.requests)
	}
}

type roundTripper func(*http.Request) *http.Response

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r), nil }

func TestTransportTimes(t *testing.T) {
	for name, test := range map[string]struct {
		refusals    int
		retryAfter  string
		pause       time.Duration // before each of ten bytes
		least, most time.Duration
		fails       bool
	}{
		"Retry-After is obeyed":    {refusals: 2, retryAfter: "20", least: 40 * time.Second, most: 40 * time.Second},
		"its sum is bounded":       {refusals: 9, retryAfter: "25", least: 50 * time.Second, most: 50 * time.Second, fails: true},
		"backoff is bounded":       {refusals: 9, least: 7 * time.Second, most: 15 * time.Second, fails: true},
		"a slow transfer goes on":  {pause: 29 * time.Second, least: 290 * time.Second, most: 319 * time.Second},
		"a stalled transfer stops": {pause: time.Hour, least: 30 * time.Second, most: 30 * time.Second, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := roundTripper(func(r *http.Request) *http.Response {
				if test.refusals--; test.refusals >= 0 {
					return &http.Response{StatusCode: 429, Header: http.Header{"Retry-After": {test.retryAfter}}, Body: http.NoBody}
				}
				return &http.Response{StatusCode: 200, Body: io.NopCloser(io.LimitReader(readerFunc(func([]byte) (int, error) {
					select {
					case <-time.After(test.pause):
						return 1, nil
					case <-r.Context().Done():
						return 0, context.Cause(r.Context())
					}
				}), 10))}
			})
			start, client := time.Now(), http.Client{Transport: &transport{server, 30 * time.Second, maxAttempts}}
			response, err := client.Get("https://registry.invalid/v2/")
			if err == nil {
				_, err = io.ReadAll(response.Body)
				response.Body.Close()
			}
			if took := time.Since(start); took < test.least || took > test.most || (err != nil) != test.fails {
				t.Errorf("%s: %v after %v", name, err, took)
			}
		})
	}
}

func TestPlainHTTPIsOnlyForLoopback(t *testing.T) {
	for url, want := range map[string]bool{
		"http://127.0.0.2:5000": true, "http://[::1]": true, "http://localhost": true, "https://10.0.0.1": true,
		"http://10.0.0.1": false, "http://localhost.example.org": false,
	} {
		if err := checkRequest(httptest.NewRequest("GET", url, nil)); (err == nil) != want {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestSiteCA(t *testing.T) {
	r := newFakeRegistry(t, func(s *httptest.Server) {
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		s.StartTLS()
	})
	r.push("1", marked(t, "one"))
	s := newSite(t, r)
	s.fails(s.job(r.host+"/app:1"), "add its CA to containers.ca_files")
	s.CAFiles = []string{filepath.Join(t.TempDir(), "ca.pem")}
	put(t, s.CAFiles[0], string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: r.Certificate().Raw})))
	s.open(s.job(r.host + "/app:1"))
}

func TestMirrorsAndPermittedRegistries(t *testing.T) {
	origin, mirror, other := plainRegistry(t), plainRegistry(t), plainRegistry(t)
	origin.push("1", marked(t, "origin"))
	origin.push("2", marked(t, "origin"))
	mirror.push("1", marked(t, "mirror"))
	s := newSite(t, origin, mirror)
	s.Mirrors = map[string]string{origin.host: mirror.host, "index.docker.io": mirror.host + "/hub"}
	for name, want := range map[string]string{origin.host + "/app:1": "mirror", origin.host + "/app:2": "origin", "ubuntu:1": "mirror"} {
		if got := markerOf(t, s.open(s.job(name))); got != want {
			t.Errorf("%s is from the %s", name, got)
		}
	}
	if mirror.count("/v2/hub/library/ubuntu/manifests/1") != 1 {
		t.Errorf("the mirror got %q", mirror.requests)
	}
	s.fails(s.job("misspelled"), "no such file, and as docker.io/library/misspelled:latest: registry "+mirror.host+": image not found")
	if s.fails(s.job(other.host+"/app:1"), "registry not permitted"); other.count("/") != 0 {
		t.Errorf("a registry that is not permitted got %q", other.requests)
	}
	s.Registries = []string{}
	s.fails(s.job(origin.host+"/app:1"), "registry not permitted") // although it is cached
}

func TestArchitectures(t *testing.T) {
	r := plainRegistry(t)
	index := v1.IndexManifest{SchemaVersion: 2}
	for _, platform := range []string{"unknown/unknown", "linux/mips", "linux/" + runtime.GOARCH + "/v9", "linux/" + runtime.GOARCH} {
		p, err := v1.ParsePlatform(platform)
		must(t, err)
		d := r.pushConfigured(p.Architecture, v1.ConfigFile{Architecture: p.Architecture}, marked(t, platform))
		d.Platform = p
		index.Manifests = append(index.Manifests, d)
	}
	r.storeJSON(index, "all")
	index.Manifests = index.Manifests[:2]
	r.storeJSON(index, "others")
	s := newSite(t, r)
	for _, architecture := range []string{runtime.GOARCH, "mips"} {
		job := s.job(r.host + "/app:all")
		job.Architecture = architecture
		if got := markerOf(t, s.open(job)); got != "linux/"+architecture {
			t.Errorf("%s got %s", architecture, got)
		}
	}
	s.fails(s.job(r.host+"/app:others"), `only for ["linux/mips"]`)
	s.fails(s.job(r.host+"/app:mips"), `wrong architecture: the image is for "linux/mips"`)
}

func TestPullToAFileReplacesItOnlyOnSuccess(t *testing.T) {
	r := plainRegistry(t)
	r.push("1", marked(t, "one"))
	r.push("broken", bytes.NewBufferString("not an archive"))
	s, file := newSite(t, r), filepath.Join(t.TempDir(), "x.sqsh")
	for _, tag := range []string{"1", "broken", "1"} {
		if _, err := Pull(t.Context(), s.job(r.host+"/app:"+tag), file); (err != nil) != (tag == "broken") {
			t.Errorf("%s: %v", tag, err)
		}
		if beside, _ := os.ReadDir(filepath.Dir(file)); markerOf(t, s.open(s.job(file))) != "one" || len(beside) != 1 {
			t.Errorf("after %s the directory has %v", tag, beside)
		}
		s.open(s.job(r.host + "/app:1")) // the last round copies it from the cache
	}
}

func TestImageOfAnEngine(t *testing.T) {
	s, dir := newSite(t), t.TempDir()
	plainRegistry(t) // for its requirement
	image, err := mutate.AppendLayers(empty.Image, static.NewLayer(marked(t, "local").Bytes(), types.DockerLayer))
	must(t, err)
	must(t, tarball.WriteToFile(dir+"/saved.tar", name.MustParseReference("app:1"), image))
	id := strings.Repeat("a", 64)
	put(t, dir+"/podman", `#!/bin/sh
case "$*" in
"image inspect --format {{.Id}} app:1") echo `+id+`;;
"save sha256:`+id+`") cat `+dir+`/saved.tar;;
*) echo image not known >&2; exit 125;;
esac
`)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if got := markerOf(t, s.open(s.job("podman://app:1"))); got != "local" {
		t.Errorf("got %q", got)
	}
	s.fails(s.job("podman://app:2"), "image not known")
}
