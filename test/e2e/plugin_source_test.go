package e2e

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"aead.dev/minisign"
	"github.com/google/go-containerregistry/pkg/registry"
	"golang.org/x/crypto/bcrypt"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// memoryRegistry returns the address of an empty OCI registry.
func memoryRegistry(t *testing.T) string {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// dockerRegistry starts Debian's registry on loopback, with the user ann and the password "secret".
func dockerRegistry(t *testing.T) (address string, _ *process) {
	program, dir, address := testenv.Program(t, "docker-registry", "docker-registry"), t.TempDir(), freePorts(t, 1)[0]
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf("version: 0.1\nstorage: {filesystem: {rootdirectory: %q}}\nhttp: {addr: %q}\nauth: {htpasswd: {realm: test, path: %q}}\n",
		filepath.Join(dir, "data"), address, writeFile(t, dir, "htpasswd", "ann:"+string(hash)+"\n", 0o600))
	server := startVersion(t, program, "docker-registry", "serve", writeFile(t, dir, "config.yml", config, 0o600))
	eventually(t, hangTimeout, "the registry listens", func() bool { return probe("http://"+address+"/v2/") == http.StatusUnauthorized })
	return address, server
}

// TestSpecificationInstallsPluginsFromTheirSources publishes a signed rule, and applies it with a health check from a file.
func TestSpecificationInstallsPluginsFromTheirSources(t *testing.T) {
	t.Parallel()
	address, server := dockerRegistry(t)
	trusted, key, err := minisign.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	_, untrusted, err := minisign.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 1, fmt.Sprintf("plugins { trusted_keys = [%q] }\n", trusted))
	site := filepath.Join(c.dir, "site")
	if err := os.Mkdir(site, 0o755); err != nil {
		t.Fatal(err)
	}
	sign := func(name, guest string, with minisign.PrivateKey) (pin string) {
		module := testguest.Module(t, guest)
		writeFile(t, site, name, string(module), 0o644)
		writeFile(t, site, name+".minisig", string(minisign.Sign(with, module)), 0o644)
		return fmt.Sprintf("%x", sha256.Sum256(module))
	}
	expect := func(code int, says string, args ...string) (stdout string) {
		t.Helper()
		stdout, stderr, got := cli(t, c, "", args...)
		if got != code || !strings.Contains(stdout+stderr, says) {
			t.Fatalf("rowel %q exits %d, want %d and %q:\n%s%s", args, got, code, says, stdout, stderr)
		}
		return stdout
	}
	apply := func(code int, says, spec string, flags ...string) {
		t.Helper()
		writeFile(t, site, "spec.hcl", spec, 0o644)
		expect(code, says, append([]string{"apply", "site/spec.hcl", "--yes"}, flags...)...)
	}

	rulePin := sign("rule.wasm", "plugins/admission/limits", key)
	c.variables = []string{"DOCKER_CONFIG=" + site}
	writeFile(t, site, "config.json", "{}", 0o600)
	push := []string{"plugin", "push", "site/rule.wasm", "oci://" + address + "/hpc/limits"}
	expect(1, "docker login", push...)
	writeFile(t, site, "config.json", fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, address, base64.StdEncoding.EncodeToString([]byte("ann:secret"))), 0o600)
	block := expect(0, rulePin, push...)
	rule := strings.Replace(block, "\n}", "\n  config = { partitions = { mian = { max = { nodes = 1 } } } }\n}", 1)
	checkPin := sign("check.wasm", "test/testdata/checks/moody", untrusted)
	spec := rule + fmt.Sprintf("plugin \"moody\" {\n  version = \"1.0.0\"\n  source = \"check.wasm\"\n  sha256 = %q\n}\n", checkPin)

	apply(1, "not in plugins.trusted_keys", spec)
	sign("check.wasm", "test/testdata/checks/moody", key)
	apply(65, "has SHA-256 "+rulePin, strings.Replace(spec, rulePin, checkPin, 1))
	apply(65, "is not pinned", strings.Replace(spec, checkPin, "", 1))
	apply(65, "its source contains moody@1.0.0", strings.Replace(spec, `"moody"`, `"sunny"`, 1))
	apply(65, "does not satisfy its schema", strings.Replace(spec, "nodes = 1", "nodes = 0", 1), "--dry-run")
	apply(0, `unknown partition "mian": did you mean "main"?`, spec, "--dry-run")
	if events, err := c.client.PluginEvents(t.Context(), "limits", 0); err != nil || len(events) > 0 {
		t.Fatalf("refusals and dry runs left %+v, %v", events, err)
	}
	apply(65, "Removed the plugin limits@", strings.Replace(spec, "  source = \"check", "  routine { partitions = \"none\" }\n  source = \"check", 1))
	if got := pluginsOf(t, c.replicas[0]); len(got) > 0 {
		t.Fatalf("a refused specification left %v", got)
	}

	apply(0, "Applied", spec)
	expect(0, `unknown partition "mian"`, "status")
	byDigest := "oci://" + address + "/hpc/limits@" + regexp.MustCompile(`sha256:\w+`).FindString(block)
	expect(0, "Already installed", "plugin", "install", byDigest)
	spec = regexp.MustCompile(`"oci://.*\n.*sha256.*`).ReplaceAllString(spec, `"`+byDigest+`"`) // the digest is the pin
	apply(0, "Applied", spec)
	expect(0, "Already active: moody@1.0.0", "plugin", "activate", "moody")

	server.kill()
	if err := os.Remove(filepath.Join(site, "check.wasm")); err != nil {
		t.Fatal(err)
	}
	apply(0, "Nothing to change", spec)
	expect(0, "", "scontrol", "create", "PartitionName=mian")
	expect(0, "", "sacctmgr", "-i", "add", "account", "physics")
	if status := expect(0, "", "status"); strings.Contains(status, "unknown partition") {
		t.Errorf("the partition exists now:\n%s", status)
	}
	exported := expect(0, `"check.wasm"`, "export")
	if !strings.Contains(exported, rulePin) {
		t.Errorf("the export lacks the pin:\n%s", exported)
	}
	apply(0, "Nothing to change", exported)
	apply(1, "has SHA-256 "+rulePin, strings.Replace(exported, rulePin, checkPin, 1))
}
