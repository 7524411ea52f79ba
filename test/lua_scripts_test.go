package test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// scriptCluster is a cluster whose directory holds the scripts of the manual.
type scriptCluster struct {
	*cluster
	t       *testing.T
	scripts map[string]string
}

func TestLuaScriptsOfTheManual(t *testing.T) {
	t.Parallel()
	c := scriptCluster{newCluster(t, 1, ""), t, map[string]string{}}
	manual, err := os.ReadFile("../docs/plugins/lua.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```lua\n(-- (\\S+)\n.*?)```").FindAllStringSubmatch(string(manual), -1) {
		c.scripts[block[2]] = block[1]
		writeFile(t, c.dir, block[2], block[1], 0o644)
	}
	if passed, all := strings.Count(c.rowel("plugin", "test"), "ok  "), strings.Count(string(manual), "\ntest("); passed != all {
		t.Errorf("%d of the manual's %d tests ran", passed, all)
	}
	c.addAgent("n1", 2)
	c.tryAutomation()
	c.tryCheck()
	c.tryGate()
}

// awaitOutput runs a command until its output matches.
func (c scriptCluster) awaitOutput(line, pattern string) {
	c.t.Helper()
	matches := regexp.MustCompile(pattern).MatchString
	eventually(c.t, hangTimeout, "rowel "+line+" prints "+pattern, func() bool { return matches(c.rowel(strings.Fields(line)...)) })
}

func (c scriptCluster) wrap(script string, options ...string) (id core.JobID) {
	c.t.Helper()
	_, _ = fmt.Sscan(c.rowel(append([]string{"submit", "--parsable", "-o/dev/null", "--wrap", script}, options...)...), &id)
	return id
}

func (c scriptCluster) tryAutomation() {
	settings := []string{"streak.lua", "--grant", "action:notify", "--config", writeFile(c.t, c.dir, "streak.json", `{"limit": 1}`, 0o644)}
	c.rowel(append([]string{"plugin", "shadow"}, settings...)...)
	eventually(c.t, hangTimeout, "the shadow automation has seen a failure", func() bool {
		c.finish(c.wrap("false"), hangTimeout)
		return strings.Contains(c.rowel("plugin", "shadow", "report", "streak"), "1 of your jobs failed in a row")
	})
	if audit := c.rowel("audit"); strings.Contains(audit, "plugin:streak") {
		c.t.Errorf("the shadow automation acted:\n%s", audit)
	}
	c.rowel("plugin", "shadow", "stop")
	c.rowel(append([]string{"plugin", "activate"}, settings...)...)
	c.finish(c.wrap("false"), hangTimeout)
	c.awaitOutput("audit", "plugin:streak.*notify")
}

func (c scriptCluster) tryCheck() {
	dir := c.t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "zone0"), 0o755); err != nil {
		c.t.Fatal(err)
	}
	writeFile(c.t, dir, "zone0/temp", "99000\n", 0o644)
	settings := []string{
		"temperature.lua", "--grant", "read:/sys/class/thermal", "--grant", "read:" + dir, "--interval", "1s", "--fail-after", "1",
		"--config", writeFile(c.t, c.dir, "temperature.json", fmt.Sprintf(`{"dir": %q}`, dir), 0o644),
	}
	c.rowel(append([]string{"plugin", "shadow"}, settings...)...)
	c.awaitOutput("plugin shadow report check", "drain .*n1: the temperature is 99 C")
	c.finish(c.wrap("true"), hangTimeout)
	c.rowel("plugin", "shadow", "stop")
	writeFile(c.t, dir, "zone0/temp", "85000\n", 0o644)
	c.rowel(append([]string{"plugin", "activate"}, settings...)...)
	c.awaitOutput("node show n1", "Check=temperature Verdict=fit .*celsius=85")
}

func (c scriptCluster) tryGate() {
	c.rowel("plugin", "activate", "hot_nodes.lua")
	long := c.wrap("true", "-t120")
	c.awaitOutput(fmt.Sprint("job show ", long), "too hot for long jobs")
	c.finish(c.wrap("true", "-t10"), hangTimeout)

	edit := func(old, new string) {
		writeFile(c.t, c.dir, "hot_nodes.lua", strings.Replace(c.scripts["hot_nodes.lua"], old, new, 1), 0o644)
	}
	edit("job.account]", "job.acount]")
	if _, stderr, code := cli(c.t, c.cluster, "", "plugin", "activate", "hot_nodes.lua"); code == 0 ||
		!strings.Contains(stderr, `hot_nodes.lua:14: unknown field "acount"`) {
		c.t.Errorf("a misspelled field: exit %d, %s", code, stderr)
	}
	edit("> 3600", "> 60")
	c.rowel("plugin", "shadow", "hot_nodes.lua")
	short := c.wrap("true", "-t10")
	c.awaitOutput("plugin shadow report gate", fmt.Sprintf("job %d: .*too hot", short))
	c.finish(short, hangTimeout)
	c.rowel("plugin", "shadow", "stop")
	edit("= 80", "= 90")
	c.rowel("plugin", "activate", "hot_nodes.lua")
	c.finish(long, hangTimeout)
	c.rowel("plugin", "rollback", "hot-nodes")
	c.awaitOutput(fmt.Sprint("job show ", c.wrap("true", "-t120")), "too hot for long jobs")
	if list, err := c.client.Plugin(c.t.Context(), "hot-nodes", ""); err != nil || len(list.Plugins) != 1 {
		c.t.Errorf("edits installed further modules: %+v, %v", list, err)
	}
}
