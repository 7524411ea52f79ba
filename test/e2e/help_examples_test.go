package e2e

import (
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// exampleStep says how to run the help examples of one command. Its scripts are shell lines.
type exampleStep struct {
	command string
	job     string   // brings the held job $job, which stands for job 7, into the state that the examples need
	before  string   // runs before each example
	after   string   // runs after the last one
	replace []string // pairs of text in an example and its replacement
	serves  string   // the first example runs until it is stopped, and is up once this succeeds
}

const (
	runningJob   = `rowel release $job; until test -e began.$job; do sleep 0.02; done`
	suspendedJob = runningJob + `; rowel suspend $job`
	finishedJob  = `touch end.$job; rowel release $job; rowel wait $job`
	imageCache   = `export XDG_CACHE_HOME=$PWD/cache`
	slurmSite    = `site=$repository/cmd/rowel/internal; mkdir -p etc/slurm
		cp -r "$site"/migrate/slurmimport/testdata/site/* etc/slurm; cp etc/slurm/{cluster.cfg,qos.txt} "$site"/slurmformat/sacctfile/testdata/sacct.txt .`
)

// exampleSteps lists the commands whose examples need preparation or an order. All others run first, as they are.
var exampleSteps = []exampleStep{
	{command: "run", before: `exec <<< exit`},
	{command: "attach", job: finishedJob},
	{command: "logs", job: finishedJob},
	{command: "wait", job: finishedJob},
	{command: "cancel", job: runningJob},
	{command: "requeue", job: runningJob},
	{command: "suspend", job: runningJob},
	{command: "resume", job: suspendedJob},
	{command: "update", job: `rowel update $job --time=10`},
	{command: "sbcast", job: runningJob, before: `mkdir -p tmp scratch; touch model.bin solver`, replace: []string{
		"sbcast model.bin", "alloc -- rowel sbcast model.bin",
	}},
	{command: "sattach", before: `job=$(rowel alloc --no-shell 2>&1 | awk '/Granted/ { print $NF }'); trap 'rowel cancel $job' EXIT
		rowel run --jobid=$job sh -c 'echo up; until test -s seen; do sleep 0.02; done' >up &
		until test -s up; do sleep 0.02; done`, replace: []string{"7.0", "$job.0 >seen"}},
	{command: "events", replace: []string{"rowel events -f", "for_a_moment rowel events -f"}},
	{command: "top", replace: []string{"10s", "100ms"}},
	{command: "scontrol", before: `export SLURM_JOB_NODELIST='n[1-2]'`},
	{command: "pmix-helper", replace: []string{"helper .", "helper . || test $? = 69"}}, // libpmix is optional
	{
		command: "node power down",
		before: `echo '{"idle_seconds": -1}' > power.json; rowel plugin install power.wasm
			rowel plugin activate power --config power.json --grant=action:{power,drain,resume} --grant=command:{suspend,resume}`,
		after: `rowel plugin deactivate power; rowel node resume 'n[1-2]'; rowel run -w 'n[1-2]' -N2 true`,
	},
	{command: "image pull", before: imageCache},
	{command: "enroot import", before: imageCache},
	{command: "image list", before: imageCache},
	{command: "image remove", before: imageCache},
	{command: "node drain"},
	{command: "node resume"},

	{command: "import slurm", before: slurmSite, after: `rowel config check imported/agent-n001.hcl`},
	{command: "assess", replace: []string{"rowel assess", "rowel assess --help"}}, // it needs Slurm; see test/differential
	{
		command: "simulate", replace: []string{"--runs 10", "--runs 2", "new.html", "new.html --runs 1"},
		before: slurmSite + `; cp "$site"/replay/podfile/testdata/*.csv .; cp -rT "$site"/../testdata/assessment-1 rowel-assessment
			sed 's/cpus = 24/cpus = 16/' rowel-assessment/spec.hcl > new.hcl`,
	},
	{command: "plugin install", after: `rowel plugin install disk.wasm`},
	{command: "plugin shadow"},
	{command: "plugin activate"},
	{command: "plugin upgrade", after: `rowel plugin deactivate disk`},
	{command: "plugin show"},
	{command: "plugin history"},
	{command: "plugin state show"},
	{command: "plugin state clear"},
	{
		command: "plugin runs", // the controller lacks the command export, so each run fails
		before: `test -e exporting || { rowel plugin install export.wasm; rowel plugin activate export --grant command:export; rowel run true
			until test -n "$(rowel plugin runs --state retrying --noheader)"; do sleep 0.1; done; touch exporting; }`,
		replace: []string{"000000000000002a000001", `"$(rowel plugin runs export --state skipped --noheader | awk 'NR == 1 { print $1 }')"`},
		after:   `rowel plugin deactivate export`,
	},
	{command: "plugin data put", before: `echo 180 > forecast.csv`},
	{command: "plugin data get"},
	{command: "plugin data list"},
	{command: "plugin data remove"},
	{command: "plugin reset"},
	{command: "plugin deactivate", before: `rowel plugin activate $policy; rowel plugin activate $policy --partition main`},
	{command: "plugin rollback"},
	{command: "plugin remove", before: `rowel plugin deactivate ${policy%@*}`},

	{command: "token revoke", replace: []string{"k3v9qz7a2m", `"$(rowel token create --json | grep -m1 '"id"' | cut -d'"' -f4)"`}},
	{command: "login", before: `rowel token create > token; exec < token; export ROWEL_LOGIN=$PWD/other-login.json`},
	{command: "logout", before: `export ROWEL_LOGIN=$PWD/other-login.json`},
	{command: "join", before: `rowel join-token agent n128 > token; exec < token`, replace: []string{
		"ssh ctl-1 ", "", "| rowel join ", "| rowel join --dir joined ",
	}},
	{command: "init", replace: []string{"rowel init ", "rowel init --help "}},    // it would set up this machine; see test/install/systemd
	{command: "reset", replace: []string{"rowel reset ", "rowel reset --help "}}, // likewise
	{command: "tls init"},
	{command: "tls issue"},
	{command: "tls renew"},
	{command: "tls inspect"},
	{command: "tls revoke", before: `test -e "$certificates/n007.pem" || rowel tls issue agent n007 --dir "$certificates"`, replace: []string{
		"tls/n007", "$certificates/n007",
	}},
	{command: "tls revoked"},

	{command: "join-token", before: `mkdir -p srv/images/compute`},
	{
		command: "config apply", replace: []string{"apply ", "apply --wait=0s "},
		before: `export ROWEL_ADDR=$socket; echo "log {}" > shared.hcl`,
		after:  `echo 'jobs {}' | rowel config apply --address "$socket" --wait=0s -`,
	},
	{command: "config rollback", before: `export ROWEL_ADDR=$socket`, replace: []string{"rollback", "rollback --wait=0s"}},
	{command: "config show", replace: []string{"show ", "show --config etc/rowel/agent.hcl "}},
	{command: "config adopt", replace: []string{"adopt ", "adopt --config etc/rowel/agent.hcl "}},

	{command: "backup save", after: `rowel backup save saved; mv saved backup/rowel-2026-12-01.backup`},
	{command: "backup inspect"},
	{command: "backup restore"},
	{command: "backup keygen", before: `rm -f recovery.pub`},
	{ // this site has no database
		command: "backup take-over-archive", replace: []string{"-archive", "-archive 2> refusal || grep accounting.postgres.dsn refusal"},
	},
	{command: "snapshot save", after: `rowel snapshot save saved; mv saved backup/rowel-2026-12-01.snap`},
	{command: "snapshot inspect"},
	{command: "snapshot restore"},
	{command: "dev", serves: `grep -q 'is running' daemon.log`, replace: []string{"dev --port 0", "dev --data dev --port 0", "dev\n", "dev --data dev --port 0\n"}},
	{command: "agent", serves: `rowel node show n5`, replace: []string{"config.hcl", "agent.hcl"}},
	{command: "node remove"},
	{command: "web", serves: `grep -q 'serving the console' daemon.log`},
	{command: "controller", serves: `test -S var/lib/rowel/rowel.sock`},
}

// recordStep makes the recording that authorSteps replay.
var recordStep = exampleStep{
	command: "plugin record", replace: []string{"10m", "2s; touch recorded"},
	before: `(until test -e recorded; do rowel submit --wrap true; sleep 0.1; done) &`,
}

// authorSteps need no cluster and mostly compile, so they run beside the others.
var authorSteps = []exampleStep{
	{command: "plugin new"},
	{command: "plugin update-sdk"},
	{command: "plugin build", before: `cd patience; ln -sfn . patience`, after: `cp tmp/patience.wasm .`},
	{command: "plugin test", before: `cd patience`},
	{command: "plugin check"},
	{command: "plugin bench"},
	{command: "plugin replay"},
}

// memberSteps run once the cluster has three controllers, while ctl-4 waits to be added.
var memberSteps = []exampleStep{
	{command: "status"},
	{command: "member list"},
	{command: "member transfer", before: `rowel member transfer ctl-1 || true`},
	{command: "member demote"},
	{command: "member promote"},
	{command: "member add"},
	{command: "member remove"},
}

// offlineSteps run on the data directory of ctl-4, after all controllers have stopped.
var offlineSteps = []exampleStep{
	{command: "raft inspect"},
	{command: "raft verify", before: `cp -r var/lib/rowel mnt/backup/`},
	{command: "raft recover"},
}

// TestHelpExamples runs every example in --help through a shell, against a real cluster, and expects success.
func TestHelpExamples(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "run jobs with a client certificate for root")
	examples := helpExamples(t)
	delete(examples, "operator") // only executes rowel-operator, which needs a Kubernetes API server
	site := newExampleSite(t)
	listed := slices.Concat([]exampleStep{recordStep}, authorSteps, exampleSteps, memberSteps, offlineSteps)
	run := func(steps ...exampleStep) {
		for _, step := range steps {
			t.Run(step.command, func(t *testing.T) { site.runStep(t, step, examples[step.command]) })
		}
	}
	run(recordStep)
	var author sync.WaitGroup
	defer author.Wait()
	author.Go(func() { run(authorSteps...) })
	for _, command := range slices.Sorted(maps.Keys(examples)) {
		if !slices.ContainsFunc(listed, func(s exampleStep) bool { return s.command == command }) {
			run(exampleStep{command: command})
		}
	}
	run(exampleSteps...)
	site.addControllers(t)
	run(memberSteps...)
	site.stopControllers()
	run(offlineSteps...)
}

// helpExamples returns the examples by command. A test of cmd/rowel keeps docs/reference/commands.md equal to the help.
func helpExamples(t *testing.T) map[string][]string {
	page, err := os.ReadFile("../../docs/reference/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	examples := map[string][]string{}
	for _, section := range strings.Split(string(page), "\n## rowel ")[1:] {
		command, _, _ := strings.Cut(section, "\n")
		help, _, _ := strings.Cut(section, "\n```\n")
		_, block, _ := strings.Cut(help, "\nEXAMPLE\n")
		block, _, _ = strings.Cut(block, "\n\n")
		examples[command] = slices.Collect(strings.Lines(block + "\n"))
	}
	return examples
}
