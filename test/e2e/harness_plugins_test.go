package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

func buildPolicy(t *testing.T, name string) string {
	t.Helper()
	return buildGuest(t, "policies/"+name)
}

// buildGuest builds a plugin of testdata and returns its file.
func buildGuest(t testing.TB, name string) string {
	t.Helper()
	return testguest.File(t, filepath.Join("test/testdata", name))
}

// installPolicy builds a policy, puts it into the cluster and returns what it is called.
func (c *cluster) installPolicy(t *testing.T, name string) core.PluginRef {
	t.Helper()
	return c.install(t, buildPolicy(t, name))
}

func (c *cluster) install(t testing.TB, file string) core.PluginRef {
	t.Helper()
	module, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	plugin, _, err := c.client.InstallPlugin(t.Context(), module, "", "", nil)
	if err != nil {
		t.Fatalf("install %s: %v", file, err)
	}
	return plugin.Ref()
}

// automate activates a shipped automation with the grants that it requests.
func (c *cluster) automate(t testing.TB, name, config string) {
	t.Helper()
	plugin, _, err := c.client.InstallPlugin(t.Context(), testguest.Module(t, "plugins/automation/"+name), "", "", nil)
	if err == nil {
		_, _, err = c.client.ActivatePlugin(t.Context(), core.ActivatePlugin{Plugin: plugin.Ref(), Config: config, Grants: plugin.Grants})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// logCommand returns a command block that appends its arguments and input to the file of its name in dir.
func logCommand(dir, name string) string {
	return fmt.Sprintf("command %q {\nargv = [\"/bin/sh\", \"-c\", %q, %q]\n}\n", name, `echo "$1$(cat)" >>"$0"`, filepath.Join(dir, name))
}

// activateHeal activates heal with exactly these grants.
func (c *cluster) activateHeal(config string, grants []string) {
	c.t.Helper()
	c.rowel("plugin", "install", testguest.File(c.t, "plugins/automation/heal"))
	args := []string{"plugin", "activate", "heal", "--config", writeFile(c.t, c.dir, "heal.json", cmp.Or(config, "{}"), 0o644)}
	for _, grant := range grants {
		args = append(args, "--grant", grant)
	}
	c.rowel(args...)
}

var (
	repairGrants  = []string{"action:drain", "action:resume", "action:reboot", "action:requeue"}
	verdictGrants = slices.Concat(repairGrants, []string{"action:check", "action:blame"})
)

func (c *cluster) putFeed(name, content string) {
	c.t.Helper()
	if _, stderr, code := cli(c.t, c, content, "plugin", "data", "put", name); code != 0 {
		c.t.Fatalf("put feed %s exits %d: %s", name, code, stderr)
	}
}

// scriptCluster is a cluster whose directory holds the scripts of the manual.
type scriptCluster struct {
	*cluster
	t       *testing.T
	scripts map[string]string
}

// awaitOutput runs a command until its output matches.
func (c scriptCluster) awaitOutput(line, pattern string) {
	c.t.Helper()
	matches := regexp.MustCompile(pattern).MatchString
	last := ""
	defer func() {
		if !matches(last) {
			c.t.Logf("it prints:\n%s", last)
		}
	}()
	eventually(c.t, hangTimeout, "rowel "+line+" prints "+pattern, func() bool {
		last = c.rowel(strings.Fields(line)...)
		return matches(last)
	})
}

func (c scriptCluster) wrap(script string, options ...string) (id core.JobID) {
	c.t.Helper()
	_, _ = fmt.Sscan(c.rowel(append([]string{"submit", "--parsable", "-o/dev/null", "--wrap", script}, options...)...), &id)
	return id
}
