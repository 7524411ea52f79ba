package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// rescueScript holds the end of a job open until it has submitted a copy, which it then renames and releases.
const rescueScript = `
rowel.automation {
  inputs = { "pending", "requests" },
  grants = { "action:hold_end", "action:submit", "action:update" },
  config = { name = "", partitions = {} },
  names = { partitions = "partition" },
  run = function(request, config)
    for _, event in ipairs(request.events) do
      local job = event.job
      assert(event.kind ~= "refused", event.reason)
      if event.kind == "ending" and job.comment == "" then
        rowel.act { kind = "hold_end", job = job.id, seconds = 3600, reason = "a copy is on its way" }
        rowel.act { kind = "submit", job = job.id, reason = "once more", set = {
          comment = job.id, begin = request.now + 86400000, time_seconds = job.request.time_seconds * 2,
        } }
        rowel.wake(request.now + 1)
      end
    end
    for _, job in ipairs(request.pending) do
      if job.comment ~= "" then
        rowel.act { kind = "update", job = job.id, set = { job_name = config.name, begin = request.now }, reason = "its turn" }
        rowel.act { kind = "hold_end", job = tonumber(job.comment), seconds = 0, reason = "the copy is queued" }
      end
    end
    if request.timer then rowel.act { kind = "warn", reason = "watching as " .. config.name } end
  end,
}`

func TestLuaScriptsOfTheManual(t *testing.T) {
	t.Parallel()
	c := scriptCluster{newCluster(t, 1, ""), t, map[string]string{}}
	manual, err := os.ReadFile("../../docs/plugins/lua.md")
	if err != nil {
		t.Fatal(err)
	}
	further, _ := filepath.Glob("../testdata/scripts/*.lua")
	for _, file := range further {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		manual = fmt.Appendf(manual, "```lua\n%s```", text)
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

func (c scriptCluster) tryAutomation() {
	writeFile(c.t, c.dir, "rescue.lua", rescueScript, 0o644)
	c.rowel("plugin", "shadow", "rescue.lua", "--grant", "action:hold_end", "--grant", "action:submit", "--grant", "action:update",
		"--config", writeFile(c.t, c.dir, "rescue.json", `{"name": "a shadow"}`, 0o644))
	c.finish(c.wrap("true"), hangTimeout)
	c.awaitOutput("plugin shadow report rescue", "(?s)watching as a shadow.*submit job 1: once more")
	if status := c.rowel("status"); strings.Contains(status, "watching") {
		c.t.Errorf("the shadow automation acted:\n%s", status)
	}
	c.rowel("plugin", "shadow", "stop")

	spec := writeFile(c.t, c.dir, "spec.hcl", `
		partition "main" { default = true }
		plugin "rescue" {
		  source = "rescue.lua"
		  grants = ["action:hold_end", "action:submit", "action:update"]
		  config = { name = "größer", partitions = ["mian"] }
		}`, 0o644)
	if _, stderr, code := cli(c.t, c.cluster, "", "apply", "--yes", spec); code != 0 || !strings.Contains(stderr, "mian") {
		c.t.Fatalf("apply, with an unknown partition in a script's configuration: exit %d, %s", code, stderr)
	}
	export := c.rowel("export")
	c.rowel("apply", "--yes", spec)
	if again := c.rowel("export"); again != export {
		c.t.Errorf("applying the same script changed\n%s\nto\n%s", export, again)
	}
	c.rowel("plugin", "deactivate", "rescue")
	c.rowel("plugin", "remove", "rescue@"+regexp.MustCompile(`0\.0\.0-lua-\w+`).FindString(export))
	_, body, _ := strings.Cut(export, "\n") // without the index, which is outdated
	c.rowel("apply", "--yes", writeFile(c.t, c.dir, "export.hcl", body, 0o644))

	first := c.finish(c.wrap("true", "-t5"), hangTimeout)
	c.awaitOutput(fmt.Sprint("job show ", first.ID+1), "(?s)JobName=größer.*TimeLimit=00:10:00")
	c.awaitOutput("audit", "(?s)plugin:rescue[^\n]*hold_end.*plugin:rescue[^\n]*update.*plugin:rescue[^\n]*submit")
	c.rowel("plugin", "deactivate", "rescue")
}

func (c scriptCluster) tryCheck() {
	dir := c.t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "zone0"), 0o755); err != nil {
		c.t.Fatal(err)
	}
	writeFile(c.t, dir, "zone0/temp", "99000\n", 0o644)
	if _, stderr, code := cli(c.t, c.cluster, "", "plugin", "activate", "temperature.lua"); code == 0 ||
		!strings.Contains(stderr, "--grant read:/sys/class/thermal") || strings.Contains(c.rowel("plugin", "list"), "temperature") {
		c.t.Errorf("without its grant, it is not refused before its installation: exit %d, %s", code, stderr)
	}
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
