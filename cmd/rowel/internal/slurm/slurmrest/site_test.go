package slurmrest

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjwt"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

const maxTestBody = 1 << 16

// site is a "rowel dev" behind the handler, as the owner of one token sees it.
type site struct {
	*testing.T
	dir, address, token string
	version             version // of the requests
}

func newSite(t *testing.T) site {
	dev := devtest.Start(t, "cpus = 8\nmemory = \"8GiB\"\ngres = \"gpu:a100:2\"")
	s := site{T: t, dir: dev.Dir, address: dev.Address, version: 42}
	s.run("slurm-links", "bin")
	s = s.withToken()
	s.await("the node", func() bool { return s.get(controller+"nodes").at("nodes.*.name") == "[n1]" })
	return s
}

func (s site) check(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

func (s site) write(name, content string) {
	s.check(os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600))
}

func (s site) read(name string) string {
	content, _ := os.ReadFile(filepath.Join(s.dir, name)) // it may not exist yet
	return string(content)
}

func (s site) await(subject string, holds func() bool) {
	s.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); <-time.After(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.Fatalf("timed out waiting for %s\n%s", subject, s.read("log"))
		}
	}
}

func (s site) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.Context(), testenv.Binary(s.T), args...)
	cmd.Dir, cmd.Env = s.dir, []string{"PATH=/usr/bin:/bin", "HOME=" + s.dir, "ROWEL_ADDR=" + s.address}
	return cmd
}

func (s site) run(args ...string) string {
	s.Helper()
	cmd, stderr := s.command(args...), &bytes.Buffer{}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		s.Fatalf("%v: %v\n%s", args, err, stderr)
	}
	return string(out)
}

func (s site) withToken(args ...string) site {
	_, s.token, _ = strings.Cut(strings.TrimSpace(s.run(append([]string{"scontrol", "token"}, args...)...)), "SLURM_JWT=")
	return s
}

type clientKey struct{}

// testHandler is shared by all users, and so is its cache.
var testHandler = sync.OnceValue(func() http.Handler {
	return http.MaxBytesHandler(Handler(func(r *http.Request) (*client.Client, client.Identity, error) {
		from := r.Context().Value(clientKey{}).(*client.Client)
		id, err := from.Identity(r.Context())
		return from, id, err
	}), maxTestBody)
})

type reply struct {
	*testing.T
	request string
	body    object // with the HTTP status as "http"
}

func (s site) in(v version) site {
	s.version = v
	return s
}

func (s site) get(path string) reply { return s.send("GET", path, "") }

func (s site) send(method, path, body string) reply {
	path = versioned(path, s.version)
	request, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	from, err := client.New([]string{s.address}, client.WithDelegatedToken(slurmjwt.Unwrap(s.token)))
	s.check(err)
	defer from.Close()
	testHandler().ServeHTTP(w, request.WithContext(context.WithValue(s.Context(), clientKey{}, from)))
	r := reply{s.T, fmt.Sprintf("%s %s %.200s", method, path, body), object{}}
	if w.Header().Get("Content-Type") == "application/json" {
		r.body, err = parseBody(w.Body.Bytes())
		s.check(err)
		r.matchesDescription(method, request.URL.Path)
	}
	r.body["http"] = w.Code
	return r
}

func (s site) submit(script, fields string) reply {
	return s.send("POST", controller+"job/submit", fmt.Sprintf(
		`{"job": {"account": "physics", %s, "current_working_directory": %q, "environment": [%q, "OWN=1"]}, "script": %q}`,
		fields, s.dir, "PATH="+s.dir+"/bin:/usr/bin:/bin", "#!/bin/sh\n"+script))
}

// at prints the member with a dotted path, in which * stands for all items of a list.
func (r reply) at(path string) string { return fmt.Sprint(member(r.body, path)) }

func member(value any, path string) any {
	if path == "" {
		return value
	}
	key, rest, _ := strings.Cut(path, ".")
	if o, ok := value.(object); ok {
		return member(o[key], rest)
	}
	items, _ := value.([]any)
	var members []any
	for i, item := range items {
		if members = append(members, member(item, rest)); key == strconv.Itoa(i) {
			return members[i]
		}
	}
	return members
}

// want checks the status, and members given as PATH=VALUE.
func (r reply) want(status int, members ...string) reply {
	r.Helper()
	for _, m := range append(members, fmt.Sprint("http=", status)) {
		if path, want, _ := strings.Cut(m, "="); r.at(path) != want {
			r.Errorf("%s: %s is %.300s, want %s; errors %s, warnings %s", r.request, path, r.at(path), want, r.at("errors"), r.at("warnings"))
		}
	}
	return r
}

func (r reply) fails(status, number int) {
	r.Helper()
	r.want(status, fmt.Sprint("errors.0.error_number=", number))
}
