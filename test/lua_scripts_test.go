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

const secondScript = `
rowel.automation {
  inputs = { "job-ends" },
  config = { partitions = {} },
  names = { partitions = "partition" },
  run = function(request)
    for _, event in ipairs(request.events) do
      rowel.act { kind = "notify", job = event.job.id, reason = "grüß Gott" }
    end
  end,
}`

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
	c.trySpecification()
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

// trySpecification has two scripts at work at once, and restores one from an export.
func (c scriptCluster) trySpecification() {
	writeFile(c.t, c.dir, "second.lua", secondScript, 0o644)
	spec := writeFile(c.t, c.dir, "spec.hcl", `
		partition "main" { default = true }
		plugin "streak" {
		  source = "streak.lua"
		  grants = ["action:notify"]
		  config = { limit = 2 }
		}
		plugin "helper" {
		  source = "second.lua"
		  grants = ["action:notify"]
		  config = { partitions = ["mian"] }
		}`, 0o644)
	if _, stderr, code := cli(c.t, c.cluster, "", "apply", "--yes", spec); code != 0 || !strings.Contains(stderr, "mian") {
		c.t.Fatalf("apply, with an unknown partition in a script's configuration: exit %d, %s", code, stderr)
	}
	export := c.rowel("export")
	c.rowel("apply", "--yes", spec)
	if again := c.rowel("export"); again != export {
		c.t.Errorf("applying the same scripts changed\n%s\nto\n%s", export, again)
	}
	c.rowel("plugin", "deactivate", "helper")
	c.rowel("plugin", "remove", "helper@"+regexp.MustCompile(`(?s)plugin "helper".*?version += "(.*?)"`).FindStringSubmatch(export)[1])
	_, body, _ := strings.Cut(export, "\n") // without the index, which is outdated
	c.rowel("apply", "--yes", writeFile(c.t, c.dir, "export.hcl", body, 0o644))
	c.finish(c.wrap("false"), hangTimeout)
	c.awaitOutput("audit", "plugin:streak.*2 of your jobs")
	c.awaitOutput("audit", "plugin:helper")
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
		!strings.Contains(stderr, `hot_nodes.lua:15: unknown field "acount"`) {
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
