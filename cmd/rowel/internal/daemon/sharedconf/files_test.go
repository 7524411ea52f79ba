package sharedconf

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/config"
)

func TestEachDaemonNamesOnlyTheFilesThatItUses(t *testing.T) {
	c := config.Default()
	c.Mail.Program = "/mail"
	c.OIDC.UserMapFile = "/users"
	c.Accounting.Postgres.DSN = "host=db passfile=/passfile"
	c.Containers.CAFiles = []string{"/ca"}
	c.Agent.TmpDir = "/scratch"
	c.Hooks.Prolog = "/prolog\n/prolog.d/*"
	c.Hooks.Epilog = "/epilog"
	c.Hooks.TaskProlog = "/task-prolog"
	c.Hooks.TaskEpilog = "/task-epilog"
	c.Commands = []config.Command{{Name: "c", Argv: []string{"/c"}}}
	for name, want := range map[string][]string{
		"controller": {"mail.program /mail", "oidc.user_map_file /users", "accounting.postgres.dsn /passfile", "command.c /c"},
		"node": {
			"containers.ca_files /ca", "agent.tmp_dir /scratch", "hooks.prolog /prolog", "hooks.epilog /epilog",
			"hooks.task_prolog /task-prolog", "hooks.task_epilog /task-epilog", "command.c /c",
		},
		"login node": {"containers.ca_files /ca"},
	} {
		daemon := config.AgentDaemon
		if name == "controller" {
			daemon = config.ControllerDaemon
		}
		c.Agent.LoginOnly = name != "node" // a controller may share its file with a login node
		var got []string
		for _, file := range NamedFiles(c, daemon) {
			got = append(got, file.Key+" "+file.Path)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestImportedWrapperNamesTheSitesProgram(t *testing.T) {
	for argv, want := range map[string]string{
		"/usr/bin/env rowel slurmctld-hook /site": "/usr/bin/env /site",
		"/usr/bin/env rowel jobcomp /site":        "/usr/bin/env /site",
		"/usr/bin/env rowel status /site":         "/usr/bin/env",
		"/usr/bin/env other jobcomp /site":        "/usr/bin/env",
		"/usr/bin/env rowel":                      "/usr/bin/env",
		"/other rowel jobcomp /site":              "/other",
		"relative":                                "",
	} {
		c := &config.Config{Commands: []config.Command{{Name: "c", Argv: strings.Fields(argv)}}}
		var paths []string
		for _, file := range NamedFiles(c, config.ControllerDaemon) {
			paths = append(paths, file.Path)
		}
		if got := strings.Join(paths, " "); got != want {
			t.Errorf("%s: got %q, want %q", argv, got, want)
		}
	}
}

func TestOnlySharedFilesThatEveryJobNeedsFailJobs(t *testing.T) {
	for name, c := range map[string]struct {
		file, document string
		want           bool
	}{
		"hook":              {document: `hooks { epilog = "/absent" }`, want: true},
		"scratch directory": {document: `agent { tmp_dir = "/absent" }`, want: true},
		"command":           {document: `command "c" { argv = ["/absent"] }`},
		"the node's own":    {file: `hooks { epilog = "/absent" }`},
	} {
		settings := must((&Version{Text: c.document}).apply(newTestNode(t, c.file).local, config.AgentDaemon))(t)
		if got := failsJobs(settings, config.AgentDaemon); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestLacksNamesOnlyTheFilesThatATextAdds(t *testing.T) {
	const known = "command \"old\" { argv = [\"/absent/old\"] }\n"
	n := newTestNode(t, `command "own" { argv = ["/absent/own"] }`)
	n.versions = []string{known}
	f := n.open()
	for text, want := range map[string]string{
		known: "",
		known + `command "new" { argv = ["/absent/new"] }`: "/absent/new (command.new: no such file or directory)",
		brokenDocument: "",
	} {
		if got := f.Lacks(text); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
	if missing := f.Report().GetMissing(); len(missing) != 1 {
		t.Errorf("it reports %q, want only the shared command", missing)
	}
}

func TestHungFileSystemHoldsOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isBusy atomic.Bool
		var calls atomic.Int32
		answers := make(chan struct{})
		call := func() error {
			calls.Add(1)
			<-answers
			return nil
		}
		for range 3 {
			if err := abandonIfHung(&isBusy, call); !errors.Is(err, errFilesHang) {
				t.Errorf("during the hang: %v", err)
			}
		}
		close(answers)
		synctest.Wait()
		if err := abandonIfHung(&isBusy, call); err != nil || calls.Load() != 2 {
			t.Errorf("after the hang: %v, with %d calls", err, calls.Load())
		}
	})
}
