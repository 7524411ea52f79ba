package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

func prolog(path string) string {
	return fmt.Sprintf("nodes \"ALL\" {\nhooks { prolog = %q }\n}", path)
}

func TestChangedHookReachesANodeWhoseJobGoesOn(t *testing.T) {
	s := newSite(t, 1, nil)
	first, gate := s.controllers[0], filepath.Join(s.dir, "gate")
	script := filepath.Join(s.dir, "job.sh")
	must(t, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\ntouch %s.began\nuntil [ -e %[1]s ]; do sleep 0.1; done\n", gate), 0o755))
	first.ok("submit", "--chdir", s.dir, script)
	s.eventually("the job begins", func() bool { return exists(gate + ".began") })

	r := s.apply(prolog(s.script("new")))
	if r.code != 0 || !strings.Contains(r.stdout, "+hooks { prolog") || !strings.Contains(r.stdout, "Version 2 is published") {
		t.Fatal(r)
	}
	must(t, os.WriteFile(gate, nil, 0o644))
	first.ok("wait", "1")
	if ran := s.lastHook(); ran != "new" || !s.node.runs(agentUnit) {
		t.Errorf("the hook %q ran", ran)
	}
	if !s.node.shows("hooks.prolog shared:") || !s.node.shows("agent.listen "+s.node.path(configName)+":") {
		t.Error(s.node.ok("config", "show", "--config", s.node.path(configName)))
	}
}

func TestNodeThatWasOffCatchesUpBeforeItTakesWork(t *testing.T) {
	s := newSite(t, 1, nil)
	first := s.controllers[0]
	s.mustApply(prolog(s.script("old")))
	s.node.stop(agentUnit, syscall.SIGTERM)
	s.mustApply(prolog(s.script("new")), "--wait=0s")
	s.awaitDifferences("silent n1")
	first.ok("submit", "--chdir", s.dir, s.script("job"))

	first.stop(controllerUnit, syscall.SIGTERM) // so that the agent must start with the version that it has
	s.node.start(agentUnit)
	s.eventually("the agent serves", func() bool { return exists(filepath.Join(s.node.root, "agent.sock")) })
	first.start(controllerUnit)
	first.ok("wait", "1")
	if ran, _ := os.ReadFile(filepath.Join(s.dir, "ran")); string(ran) != "new\njob\n" {
		t.Errorf("these ran: %q", ran)
	}
	s.awaitDifferences()
}

func TestBadChangeLeavesTheLastGoodVersionRunning(t *testing.T) {
	s := newSite(t, 1, nil)
	first := s.controllers[0]
	s.mustApply(prolog(s.script("good")))

	if r := s.apply(`mail { program = "sendmail" }`); r.code != core.ExitBadInput || !strings.Contains(r.stderr, "absolute path") {
		t.Errorf("an invalid file: %v", r)
	}
	if r := s.apply(prolog(filepath.Join(s.dir, "later"))); r.code != core.ExitFailure || !strings.Contains(r.stderr, "no such file") {
		t.Errorf("a missing hook: %v", r)
	}
	if ran := s.lastHook(); ran != "good" || !strings.Contains(first.rowel("status").String(), "the agent on n1 cannot apply version 3") {
		t.Errorf("the hook %q ran, and the status is %v", ran, first.rowel("status"))
	}
	s.script("later")
	s.awaitDifferences()

	const cannotStart = "nodes \"n1\" {\nagent { reserved_cpus = \"0-9999\" }\n}"
	if r := s.apply(cannotStart); r.code != core.ExitFailure {
		t.Errorf("settings with which the agent does not start: %v", r)
	}
	s.awaitDifferences("failed n1")
	if ran := s.lastHook(); ran != "later" {
		t.Errorf("the hook %q ran", ran)
	}

	first.ok("config", "rollback")
	s.awaitDifferences()
	first.ok("config", "rollback")
	if ran := s.lastHook(); ran != "good" {
		t.Errorf("after two rollbacks, the hook %q ran", ran)
	}
}

// restarts returns the times at which a controller has stopped for the shared settings, and has started.
func (h *testHost) restarts() (times []string) {
	event := regexp.MustCompile(`(?m)^(\S+) .*(restarting with other settings|controller started)`)
	for _, found := range event.FindAllStringSubmatch(h.Log(h.t.Context(), controllerUnit), -1) {
		times = append(times, found[1]+" "+h.name)
	}
	return times
}

func TestControllersRestartOneAtATimeAndKeepTheQuorum(t *testing.T) {
	s := newSite(t, 3, nil)
	s.awaitDifferences()
	s.mustApply(`health { down_after = "7m" }`)
	var events []string
	for _, controller := range s.controllers {
		times := controller.restarts()
		events = append(events, times[len(times)-2:]...)
		if !controller.shows(`"7m"`) {
			t.Errorf("%s lacks the change", controller.name)
		}
	}
	slices.Sort(events)
	for pair := range slices.Chunk(events, 2) {
		if strings.Fields(pair[0])[1] != strings.Fields(pair[1])[1] {
			t.Errorf("the restarts overlap: %v", events)
		}
	}

	last := s.controllers[2]
	last.stop(controllerUnit, syscall.SIGKILL)
	s.eventually("the loss is known", func() bool { return strings.Contains(s.controllers[0].rowel("status").String(), "one more failure") })
	s.mustApply("controllers {\nhealth { down_after = \"8m\" }\n}", "--wait=0s")
	s.eventually("the others wait", func() bool {
		return strings.Contains(s.controllers[0].rowel("status").String(), "the controller on ctl-[1-2] waits with version 3")
	})
	last.start(controllerUnit)
	s.eventually("all have the change", func() bool {
		return !slices.ContainsFunc(s.controllers, func(h *testHost) bool { return !h.shows(`"8m"`) })
	})
}

func TestJoiningControllerGetsTheFirstOnesSettingsAndSecrets(t *testing.T) {
	s := newSite(t, 2, func(h *testHost) {
		if h.name == "ctl-1" {
			h.add("mail { program = \"/bin/true\" }\naccounting {\npostgres { dsn = \"host=127.0.0.1 port=1 password=hunter2\" }\n}")
		}
	})
	first, second := s.controllers[0], s.controllers[1]
	password, _ := os.ReadFile(first.path(passfileName))
	if shared := first.ok("config", "export"); strings.Contains(shared, "hunter2") || string(password) != "*:*:*:*:hunter2\n" {
		t.Errorf("the file has %q, and the shared settings are:\n%s", password, shared)
	}
	if !second.shows(`mail.program shared:`) || !second.shows("accounting.postgres.dsn shared:") || !second.shows("jobs.retention shared:") {
		t.Error(second.ok("config", "show", "--config", second.path(configName)))
	}

	// The test's machines have their own roots, so the document's path is the first one's.
	m := second.machine(Controller)
	must(t, m.open())
	m.cluster = Cluster{Addresses: first.addresses[:1]}
	setup, err := m.ask(t.Context())
	must(t, err)
	if got := setup.GetSecrets()[first.path(passfileName)]; string(got) != string(password) {
		t.Errorf("a controller gets %q", got)
	}
	m = s.node.machine(Node)
	must(t, m.open())
	m.cluster = Cluster{Addresses: first.addresses[:1]}
	if setup, err = m.ask(t.Context()); err != nil || len(setup.GetSecrets()) > 0 {
		t.Errorf("a node gets %v, %v", setup.GetSecrets(), err)
	}
}

func TestSecretsAreWrittenOnlyWhereTheDocumentNamesThem(t *testing.T) {
	h := newTestHost(t, "ctl")
	m := h.machine(Controller)
	must(t, m.open())
	outside, unnamed := filepath.Join(h.root, "outside"), h.path("unnamed")
	document := fmt.Sprintf("accounting {\npostgres { dsn = \"passfile=%s sslkey=%s sslcert=%s\" }\n}", h.path("pgpass"), outside, h.path(configName))
	secret := []byte("secret")
	must(t, m.storeSecrets(document, map[string][]byte{h.path("pgpass"): secret, outside: secret, unnamed: secret, h.path(configName): secret}))
	if want := []string{"write /etc/rowel/pgpass"}; !slices.Equal(h.steps, want) {
		t.Errorf("got %v, want %v", h.steps, want)
	}
}

func TestExistingClusterAdoptsSharedSettings(t *testing.T) {
	s := newSite(t, 2, func(h *testHost) { h.add("shared_settings = false") })
	first, second := s.controllers[0], s.controllers[1]
	first.add("mail {\n# for the help desk\nprogram = \"/bin/true\"\n}")
	second.add(`scheduler { max_jobs_per_cycle = 7 }`)
	s.node.add(fmt.Sprintf("hooks { prolog = %q }", s.script("own")))
	adopt := func(h *testHost) Adoption {
		done, err := h.machine().Adopt(t.Context(), false)
		must(t, err)
		return done
	}
	if _, err := s.node.machine().Adopt(t.Context(), false); core.KindOf(err) != core.Conflict {
		t.Errorf("a node before the first controller: %v", err)
	}

	done := adopt(first)
	if !slices.Equal(done.Moved, []string{"jobs.retention", "mail.program"}) || !strings.Contains(done.Diff, "# for the help desk") {
		t.Errorf("the first controller: %+v", done)
	}
	s.awaitDifferences("unfollowed n1", "unfollowed ctl-2")
	adopt(second)
	done = adopt(s.node)
	if !slices.Equal(done.Moved, []string{"agent.cpus"}) || !strings.Contains(done.Proposal, "prolog") || s.lastHook() != "own" {
		t.Errorf("the node: %+v", done)
	}
	s.awaitDifferences()
	if !first.shows("scheduler.max_jobs_per_cycle shared:") || !second.shows("mail.program shared:") {
		t.Error(first.ok("config", "export"))
	}
	repeated := first.machine()
	if _, err := repeated.Adopt(t.Context(), false); err != nil || repeated.Changed {
		t.Errorf("a repetition changes something: %v", err)
	}

	s.mustApply(prolog(s.script("shared")))
	s.awaitDifferences("override n1")
	if ran := s.lastHook(); ran != "own" {
		t.Errorf("the hook %q ran in place of the node's own", ran)
	}
}

// A rebuild from a backup that is older than the adoption leaves the only copies on the nodes.
func TestAdoptionDoesNotReplaceSettingsThatOnlyNodesHave(t *testing.T) {
	s := newSite(t, 1, func(h *testHost) { h.add("shared_settings = false") })
	lost := prolog(s.script("lost"))
	m := s.node.machine()
	must(t, m.open())
	stored := sharedconf.Stored{Good: &sharedconf.Version{ID: "lost", Number: 3, Text: lost}}
	must(t, os.WriteFile(sharedconf.Path(m.config, config.AgentDaemon), stored.Encode(), 0o644))
	text, err := os.ReadFile(s.node.path(configName))
	must(t, err)
	following := regexp.MustCompile(`(shared_settings *= )false`).ReplaceAll(text, []byte("${1}true"))
	must(t, os.WriteFile(s.node.path(configName), following, 0o644))
	must(t, s.node.Control(t.Context(), "restart", agentUnit))
	s.awaitDifferences("lost n1")

	if _, err := s.controllers[0].machine().Adopt(t.Context(), false); core.KindOf(err) != core.Conflict {
		t.Errorf("the adoption: %v", err)
	}
	if r := s.apply(`log { level = "debug" }`); r.code != 1 || !strings.Contains(r.stderr, "has lost") {
		t.Errorf("another document: %v", r)
	}
	s.mustApply(lost)
	_, err = s.controllers[0].machine().Adopt(t.Context(), false)
	must(t, err)
	s.awaitDifferences()
	if ran := s.lastHook(); ran != "lost" {
		t.Errorf("the hook %q ran", ran)
	}
}

func TestAdminWithoutRootCannotChangeSharedSettings(t *testing.T) {
	s := newSite(t, 1, nil)
	first := s.controllers[0]
	spec := filepath.Join(s.dir, "spec.hcl")
	must(t, os.WriteFile(spec, []byte(first.ok("export")+"rights { admins = [\"eve\"] }\n"), 0o644))
	first.ok("apply", "--yes", spec)
	token := strings.TrimSpace(first.ok("token", "create", "eve"))
	eve := func(words ...string) result { return first.rowelWith([]string{"HOME=" + s.dir}, "", words...) }
	if r := first.rowelWith([]string{"HOME=" + s.dir}, token, "login", first.addresses[0]); r.code != 0 {
		t.Fatal(r)
	}
	s.mustApply(prolog(s.script("old")))
	backup := filepath.Join(s.dir, "old.backup")
	if r := eve("backup", "save", backup); r.code != 0 {
		t.Fatal(r)
	}
	old := filepath.Join(s.dir, "old.hcl")
	must(t, os.Rename(filepath.Join(s.dir, "shared.hcl"), old))
	s.mustApply(prolog(s.script("new")))
	before := first.ok("config", "export")

	for _, words := range [][]string{{"config", "apply", old}, {"config", "rollback"}, {"join-token", "controller", "mine"}} {
		if r := eve(words...); r.code != core.ExitFailure || !strings.Contains(r.stderr, "root on a controller") {
			t.Errorf("%v: %v", words, r)
		}
	}
	for _, flags := range [][]string{nil, {"--foreign"}} {
		if r := eve(slices.Concat([]string{"backup", "restore"}, flags, []string{backup})...); r.code != 0 {
			t.Fatal(r)
		}
		if after := eve("config", "export").stdout; after != before {
			t.Errorf("a restore with %v has changed the settings to:\n%s", flags, after)
		}
	}
}

func TestReconfigurationReachesTheNodes(t *testing.T) {
	s := newSite(t, 1, nil)
	first, conf := s.controllers[0], filepath.Join(s.dir, "slurm.conf")
	reconfigure := func(more string) result {
		text := "ClusterName=prod\nSlurmctldHost=ctl-1\nNodeName=n1 CPUs=1 RealMemory=100\nPartitionName=main Nodes=ALL Default=YES\n"
		must(t, os.WriteFile(conf, []byte(text+more), 0o644))
		r := first.rowel("scontrol", "reconfigure")
		if r.code != 0 {
			t.Fatal(r)
		}
		s.awaitDifferences()
		return r
	}
	s.mustApply(fmt.Sprintf("controllers {\nreconfigure { slurm_conf = %q }\nmail { program = \"/bin/true\" }\n}", conf))
	reconfigure("Prolog=" + s.script("first"))
	first.rowel("node", "resume", "n1")
	if ran := s.lastHook(); ran != "first" || !first.shows("mail.program shared:") {
		t.Errorf("the hook %q ran, and the settings are:\n%s", ran, first.ok("config", "export"))
	}
	if r := reconfigure("MailProg=/bin/false"); s.lastHook() != "" || !strings.Contains(r.stderr, "not applied: the shared settings set mail.program") {
		t.Error(r)
	}
}

func TestReconfigurationDrainsForANewStateAndRefusesAMissingProgram(t *testing.T) {
	s := newSite(t, 1, nil)
	first, conf := s.controllers[0], filepath.Join(s.dir, "slurm.conf")
	reconfigure := func(more string) result {
		text := "ClusterName=prod\nSlurmctldHost=ctl-1\nNodeName=n1 CPUs=1 RealMemory=100\nPartitionName=main Nodes=ALL Default=YES\n"
		must(t, os.WriteFile(conf, []byte(text+more), 0o644))
		return first.rowel("scontrol", "reconfigure")
	}
	s.mustApply(fmt.Sprintf("controllers {\nreconfigure { slurm_conf = %q }\n}", conf))
	reconfigure("")
	s.awaitDifferences()
	first.rowel("node", "resume", "n1")
	const down = "DownNodes=n1 State=DRAIN Reason=dimm"
	if r := reconfigure(down); r.code != 0 || first.ok("sinfo", "-h", "-o", "%t %E") != "drain dimm\n" {
		t.Errorf("n1 is not drained: %v", r)
	}
	first.ok("node", "resume", "n1")
	if r := reconfigure(down); r.code != 0 || first.ok("sinfo", "-h", "-o", "%t") != "idle\n" {
		t.Errorf("an unchanged line has drained n1 again: %v", r)
	}
	for _, line := range []string{"MailProg=/no/mail", "Epilog=/no/epilog", "PrologSlurmctld=/no/prolog", "JobCompType=jobcomp/script JobCompLoc=/no/script"} {
		if r := reconfigure(line + "\nPartitionName=new"); r.code == 0 || first.ok("sinfo", "-h", "-o", "%R") != "main\n" {
			t.Errorf("%s was applied: %v", line, r)
		}
	}
	hook := "PrologSlurmctld=" + s.script("controller")
	if r := reconfigure(hook); r.code != 0 || s.lastHook() != "controller" {
		t.Errorf("the controller's prolog has not run: %v", r)
	}
	if r := first.rowel("config", "rollback"); !strings.Contains(r.stderr, "the command prolog of slurm.conf") {
		t.Errorf("a rollback has left the automation without its command: %v", r)
	}
	first.ok("node", "drain", "--reason=repair", "n1")
	if r := reconfigure("Epilog=/no/epilog"); r.code != 0 {
		t.Errorf("a drained node has prevented the change: %v", r)
	}
	if r := first.rowel("config", "rollback", "--dry-run"); r.code == 0 {
		t.Errorf("a rollback would restore the command without its automation: %v", r)
	}
	s.eventually("its resume warns", func() bool {
		return strings.Contains(first.rowel("node", "resume", "n1").stderr, "/no/epilog")
	})
	if r := reconfigure("Epilog=/no/epilog\nPartitionName=new"); r.code == 0 {
		t.Errorf("the next change is applied in part: %v", r)
	}
}

func TestNodeThatAVersionMakesSmallerStaysInService(t *testing.T) {
	s := newSite(t, 1, nil)
	s.mustApply("nodes \"n1\" {\nagent { memory = \"24MiB\" }\n}")
	if shown := s.controllers[0].ok("sinfo", "-h", "-o", "%m %t"); shown != "24 idle\n" {
		t.Errorf("sinfo shows %q", shown)
	}
}
