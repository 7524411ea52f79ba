package sharedconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/rowelhq/rowel/core/config"
)

func writableFile(t *testing.T, text string) *hclwrite.File {
	t.Helper()
	file, problems := hclwrite.ParseConfig([]byte(text), "own", hcl.InitialPos)
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	return file
}

func localFile(t *testing.T, daemons config.Daemon, text string) LocalFile {
	t.Helper()
	text = "name = \"n1\"\n" + text + "\n"
	return LocalFile{Config: must(config.Parse("own", []byte(text)))(t), Body: writableFile(t, text).Body(), Daemons: daemons}
}

func parseShared(t *testing.T, document string) *config.Shared {
	t.Helper()
	return must(config.ParseShared(SourceName, []byte(document)))(t)
}

// oneLine returns a text with single spaces between its words.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func TestDaemonsAreKnownByTheirData(t *testing.T) {
	for name, c := range map[string]struct {
		text             string
		hasRaft, hasJobs bool
		want             config.Daemon
	}{
		"new machine": {},
		"controller":  {hasRaft: true, want: config.ControllerDaemon},
		"node":        {hasJobs: true, want: config.AgentDaemon},
		"login node":  {text: "agent { login_only = true }", want: config.AgentDaemon},
		"both":        {hasRaft: true, hasJobs: true, want: config.ControllerDaemon | config.AgentDaemon},
	} {
		local := newTestNode(t, c.text).local
		if c.hasRaft {
			must(0, os.MkdirAll(filepath.Join(local.DataDir, "raft"), 0o700))(t)
		}
		if c.hasJobs {
			must(0, os.MkdirAll(filepath.Join(local.Spool(), "jobs"), 0o700))(t)
		}
		if got := DaemonsOf(local); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestMachineContributesTheKeysThatTheSiteHasNotSet(t *testing.T) {
	const (
		debug    = "log {\n# why\nlevel = \"debug\"\n}"
		imported = "imported {\ncontrollers {\nlog { level = %q }\n}\n}\n"
	)
	for name, c := range map[string]struct {
		daemons              config.Daemon
		file, document, want string
	}{
		"controller": {daemons: config.ControllerDaemon, file: debug, want: `controllers { log { # why level = "debug" } }`},
		"agent": {
			daemons: config.AgentDaemon,
			file:    debug + "\nhooks { timeout = \"9m\" }",
			want:    `nodes "n1" { hooks { timeout = "9m" } log { # why level = "debug" } }`,
		},
		"value of a default": {
			daemons: config.ControllerDaemon,
			file:    `log { level = "info" }`,
			want:    `controllers { log { level = "info" } }`,
		},
		"the site's other value": {daemons: config.ControllerDaemon, file: debug, document: `log { level = "warn" }`},
		"same imported value":    {daemons: config.ControllerDaemon, file: debug, document: fmt.Sprintf(imported, "debug")},
		"other imported value": {
			daemons:  config.ControllerDaemon,
			file:     debug,
			document: fmt.Sprintf(imported, "warn"),
			want:     `controllers { log { # why level = "debug" } }`,
		},
	} {
		got := must(localFile(t, c.daemons, c.file).Contribute(c.document))(t)
		added, isKept := strings.CutPrefix(got, c.document)
		if !isKept || oneLine(added) != c.want {
			t.Errorf("%s: got\n%s", name, got)
		}
	}
}

// Every user can read the shared settings.
func TestSecretsAndVariablesStayInTheMachinesFile(t *testing.T) {
	t.Setenv("SITE_LEVEL", "debug")
	const others = `
log { level = env.SITE_LEVEL }
command "plain" { argv = ["/bin/true"] }
command "token" {
  argv = ["/bin/true"]
  env  = { TOKEN = "secret" }
}`
	const plain = `command "plain" { argv = ["/bin/true"] }`
	for dsn, want := range map[string]string{
		"host=db password=secret": plain,
		"host=db":                 `accounting { postgres { dsn = "host=db" } } ` + plain,
	} {
		file := localFile(t, config.ControllerDaemon, fmt.Sprintf("accounting {\npostgres { dsn = %q }\n}", dsn)+others)
		if got := oneLine(file.Additions(parseShared(t, ""))); got != "controllers { "+want+" }" {
			t.Errorf("%s: got %s", dsn, got)
		}
	}
}

func TestKeyIsRedundantIfEachDaemonGetsItsValue(t *testing.T) {
	t.Setenv("SITE_LEVEL", "info")
	const info = "log { level = \"info\" }\n"
	for name, c := range map[string]struct {
		file, document string
		want           []string
	}{
		"shared with both":    {file: info, document: info, want: []string{"log.level"}},
		"shared with one":     {file: info, document: "controllers {\n" + info + "}"},
		"another value":       {file: info, document: `log { level = "warn" }`},
		"from a variable":     {file: "log { level = env.SITE_LEVEL }", document: info},
		"only an agent's key": {file: `hooks { timeout = "9m" }`, document: "nodes \"n1\" {\nhooks { timeout = \"9m\" }\n}", want: []string{"hooks.timeout"}},
	} {
		got := localFile(t, config.ControllerDaemon|config.AgentDaemon, c.file).Redundant(parseShared(t, c.document))
		if strings.Join(got, " ") != strings.Join(c.want, " ") {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestRemovedKeyTakesOnlyItsEmptyBlocksAlong(t *testing.T) {
	file := writableFile(t, `
accounting {
  postgres {
    dsn = "host=db"
  }
}
hooks {
  serial  = true
  timeout = "9m"
}
command "a" { argv = ["/a"] }
command "b" { argv = ["/b"] }
`)
	for _, key := range []string{"accounting.postgres.dsn", "hooks.serial", "command.a"} {
		Remove(file.Body(), key)
	}
	if diff := cmp.Diff(`hooks { timeout = "9m" } command "b" { argv = ["/b"] }`, oneLine(string(file.Bytes()))); diff != "" {
		t.Error(diff)
	}
}
