package e2e

import (
	"archive/tar"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// rootArchive returns a tar archive of a small root: a program that is linked statically, which prints
// what it is told to, and the directories that containers need.
func rootArchive(t *testing.T) []byte {
	t.Helper()
	dir := t.TempDir()
	source := writeFile(t, dir, "main.go", `package main

import ("fmt"; "os"; "strings")

func main() {
	if info, err := os.Stat(os.Args[1]); err == nil && info.Mode()&os.ModeSocket != 0 {
		fmt.Println(info.Mode())
		return
	}
	if text, err := os.ReadFile(os.Args[1]); err == nil { // as the interpreter of a script
		os.Args = strings.Fields(strings.Split(string(text), "\n")[1])
	}
	dir, _ := os.Getwd()
	_, outside := os.Stat("/usr")
	users, _ := os.ReadFile("/proc/self/uid_map") // who it is within, and outside
	fmt.Println(os.Args[1], dir, strings.Fields(string(users))[1], os.Getenv("OF_IMAGE"), os.Getenv("OF_JOB"), outside != nil)
	fmt.Println(os.WriteFile("/data/mark", nil, 0o644))
}
`, 0o644)
	program := filepath.Join(dir, "tell")
	build := exec.Command("go", "build", "-o", program, source)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	text, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range []string{"bin/", "proc/", "sys/", "dev/", "tmp/", "data/", "work/"} {
		if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: 0o755}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: "bin/tell", Mode: 0o755, Size: int64(len(text))}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

// TestJobsRunInImages runs programs in a root directory, a tar archive and an OCI layout.
func TestJobsRunInImages(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("crun"); err != nil {
		if _, err := exec.LookPath("runc"); err != nil {
			testenv.Missing(t, "an OCI runtime on PATH (Debian package crun or runc)")
		}
	}
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	archive := rootArchive(t)
	writeFile(t, c.dir, "root.tar", string(archive), 0o644)
	root := filepath.Join(c.dir, "root")
	if err := os.Mkdir(root, 0o755); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("tar", "-xf", root+".tar", "-C", root).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	image, err := mutate.AppendLayers(empty.Image, static.NewLayer(archive, types.OCIUncompressedLayer))
	if err == nil {
		image, err = mutate.Config(image, v1.Config{Env: []string{"OF_IMAGE=image"}, WorkingDir: "/work"})
	}
	if err == nil {
		var written layout.Path
		if written, err = layout.Write(filepath.Join(c.dir, "layout"), empty.Index); err == nil {
			err = written.AppendImage(image, layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": "v1"}))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(c.dir, "data")
	if err := os.Mkdir(data, 0o755); err != nil {
		t.Fatal(err)
	}
	c.variables = []string{"OF_JOB=job"}
	script := writeFile(t, c.dir, "script", "#!/bin/tell\ntell word\n", 0o644)
	for _, test := range []struct {
		words []string
		want  string
	}{
		{[]string{"run", "--container-image", root, "--container-mounts", data + ":/data", "--", "/bin/tell", "word"}, "word / 0  job true\n<nil>\n"},
		{[]string{"run", "--container-image=root.tar", "--container-workdir=/data", "/bin/tell", "word"}, "word /data 0  job true\n<nil>\n"},
		{[]string{"run", "--container-image=layout:v1", "/bin/tell", "word"}, "word /work 0 image job true\n<nil>\n"},
		{[]string{"run", "--container-image", root, "/bin/tell", "/run/rowel/agent.sock"}, "Srw-rw-rw-\n"},
		{[]string{"alloc", "--container-image=layout", "--", rowel, "run", "/bin/tell", "word"}, "word /work 0 image job true\n<nil>\n"},
	} {
		stdout, stderr, code := cli(t, c, "", test.words...)
		test.want = strings.Replace(test.want, " 0 ", fmt.Sprintf(" %d ", os.Getuid()), 1)
		if stdout != test.want || code != 0 {
			t.Errorf("%s: exit code %d, output %q, want %q\n%s", strings.Join(test.words, " "), code, stdout, test.want, stderr)
		}
	}
	if _, err := os.Stat(filepath.Join(data, "mark")); err != nil {
		t.Errorf("what was written to the mount is not there: %v", err)
	}
	if _, stderr, code := cli(t, c, "", "submit", "--wait", "-o", "out", "--container-image=layout", script); code != 0 {
		t.Errorf("a script: exit code %d\n%s", code, stderr)
	}
	if text, err := os.ReadFile(filepath.Join(c.dir, "out")); !strings.HasPrefix(string(text), "word /work") {
		t.Errorf("a script wrote %q (%v)", text, err)
	}
	c.runInImageAsNobody()
	if _, stderr, code := cli(t, c, "", "run", "--container-image=./missing", "true"); code != 65 || !strings.Contains(stderr, "missing: no such file") {
		t.Errorf("without the image: exit code %d, %q", code, stderr)
	}
}

// runInImageAsNobody runs a program in the layout as a user without any rights.
func (c *cluster) runInImageAsNobody() {
	c.t.Helper()
	if os.Getuid() != 0 {
		return // the jobs before had none either
	}
	for _, dir := range []string{filepath.Dir(c.dir), c.dir, filepath.Join(c.dir, "n1")} {
		if err := os.Chmod(dir, 0o755); err != nil {
			c.t.Fatal(err)
		}
	}
	ended, output := c.tellAsNobody()
	if ended.State == core.JobCompleted || !strings.Contains(output, "permission denied") {
		c.t.Errorf("with an image that nobody may read the job ended %s with output %q", ended.State, output)
	}
	if out, err := exec.Command("chmod", "-R", "a+rX", filepath.Join(c.dir, "layout")).CombinedOutput(); err != nil {
		c.t.Fatalf("chmod: %v\n%s", err, out)
	}
	if ended, output = c.tellAsNobody(); !strings.HasPrefix(output, "word /work 65534 image") {
		c.t.Errorf("as nobody the job ended %s (%s) with output %q", ended.State, ended.Message, output)
	}
}

func (c *cluster) tellAsNobody() (ended *core.Job, output string) {
	c.t.Helper()
	root, err := api.New([]string{"unix:" + filepath.Join(c.replicas[0].data, "rowel.sock")}, api.WithRetryTimeout(10*time.Second))
	if err != nil {
		c.t.Fatal(err)
	}
	defer root.Close()
	job := c.script("nobody", "")
	job.Spec.User, job.Spec.UID, job.Spec.GID, job.Spec.WorkDir, job.Spec.Output = "nobody", 65534, 65534, "/", ""
	job.Payload = core.Payload{Argv: []string{"/bin/tell", "word"}, Environment: []string{"ROWEL_CONTAINER_IMAGE=" + filepath.Join(c.dir, "layout")}}
	submitted, err := root.Submit(c.t.Context(), api.NewRequestKey(), []core.Submission{job})
	if err != nil {
		c.t.Fatal(err)
	}
	ended = c.finish(submitted.Jobs[0], hangTimeout)
	stdout, stderr, _ := cli(c.t, c, "", "logs", ended.ID.String())
	return ended, stdout + stderr
}
