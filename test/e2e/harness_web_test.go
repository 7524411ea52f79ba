package e2e

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// webServer is a process of "rowel web".
type webServer struct {
	*process
	cluster *cluster
	url     string
	http    *http.Client
}

// startWeb takes the lines of the web block, and any that follow it.
func (c *cluster) startWeb(settings, more string) *webServer {
	address := freePorts(c.t, 1)[0]
	w := &webServer{cluster: c, url: "http://" + address, http: &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if c.secure != nil {
		sample := httptest.NewTLSServer(nil) // for its certificate, which names example.com
		sample.Close()
		pair := sample.TLS.Certificates[0]
		key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
		if err != nil {
			c.t.Fatal(err)
		}
		both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
		settings += fmt.Sprintf("\ncert = %q\nkey = %[1]q\nca = %q", writeFile(c.t, c.dir, "web.pem", string(both), 0o600), c.secure.file("ca.pem"))
		w.url, w.http.Transport = "https://"+address, sample.Client().Transport
		w.http.Transport.(*http.Transport).TLSClientConfig.ServerName = "example.com"
	}
	text := fmt.Sprintf("web {\ncontrollers = %s\n%s\n}\n%s", hclList(c.addresses()), settings, more)
	w.process = start(c.t, "web", "web", "--listen", address, "--config", writeFile(c.t, c.dir, "web.hcl", text, 0o644))
	eventually(c.t, hangTimeout, "rowel web listens", func() bool { return strings.Contains(w.log.String(), "serving the console") })
	return w
}

// token returns once every controller knows the token.
func (w *webServer) token(request client.TokenRequest) (id, secret string) {
	token, secret, err := w.cluster.leader().root().CreateToken(w.t.Context(), request)
	if err != nil {
		w.t.Fatal(err)
	}
	w.settle()
	return token.ID, secret
}

// settle waits until the followers have applied what the leader has.
func (w *webServer) settle() {
	leader, _ := w.cluster.leader().root().Identity(w.t.Context())
	for _, r := range w.cluster.replicas {
		local := r.root()
		eventually(w.t, hangTimeout, r.name+" has caught up", func() bool {
			id, _ := local.Identity(w.t.Context())
			return id.Index >= leader.Index
		})
	}
}

// do sends "METHOD PATH [FORM]" with headers of the form "Name: value".
func (w *webServer) do(line string, headers ...string) (*http.Response, string, error) {
	parts := append(strings.SplitN(line, " ", 3), "")
	request, err := http.NewRequestWithContext(w.t.Context(), parts[0], w.url+parts[1], strings.NewReader(parts[2]))
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	request.Host = cmp.Or(request.Header.Get("Host"), request.Host)
	response, err := w.http.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response, string(body), err
}

// want checks the status, and that the body has a text or, after "!", lacks it.
func (w *webServer) want(status int, text, line string, headers ...string) *http.Response {
	w.t.Helper()
	response, body, err := w.do(line, headers...)
	if err != nil {
		w.t.Fatal(err)
	}
	if part, lacks := strings.CutPrefix(text, "!"); response.StatusCode != status || strings.Contains(body, part) == lacks {
		w.t.Errorf("%.100s: got %d, want %d and %q:\n%.3000s", line, response.StatusCode, status, text, body)
	}
	return response
}

// browserDir has the scripts that drive Chromium.
const browserDir = "../testdata/browser"

func needBrowser(t testing.TB) {
	testenv.Program(t, "chromium", "chromium")
	if _, err := os.Stat(browserDir + "/node_modules/playwright-core"); err != nil {
		testenv.Missing(t, "Playwright: run npm ci --prefix test/testdata/browser")
	}
}

// browse runs a script with more variables, and returns its output.
func (w *webServer) browse(script string, variables ...string) string {
	w.t.Helper()
	node := exec.CommandContext(w.t.Context(), testenv.Program(w.t, "node", "nodejs"), filepath.Join(browserDir, script))
	node.Env = append(append(os.Environ(), variables...), "WEB_URL="+w.url, "CHROMIUM="+testenv.Program(w.t, "chromium", "chromium"))
	out, err := node.CombinedOutput()
	if err != nil {
		w.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}
