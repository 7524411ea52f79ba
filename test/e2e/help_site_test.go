package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/oidc/oidctest"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testguest"
)

// exampleSite is a cluster and a working directory with the hosts, files and names that help examples mention.
type exampleSite struct {
	*cluster
	added       *replica // ctl-4
	work        string
	environment []string
	names       *strings.Replacer // from those of the examples to this site's
	controllers []*process
}

const exampleSpec = `
rights { admins = ["root"] }
partition "main" { default = true }
partition "default" {}
partition "gpu" {}
partition "long" {}
reservation "course" {
  start = "2020-01-01T08:00:00Z"
  end   = "2020-01-01T18:00:00Z"
  nodes = "n1"
  users = ["ann"]
}
`

// exampleFiles creates the files and logs in. Absolute paths are moved below the working directory.
const exampleFiles = `
mkdir -p backup tmp root usr/local/bin mnt/backup examples
cp "$repository/examples/hello.sh" examples/
cp "$certificates"/{ca.pem,ann.pem,ann.key} .
cp etc/rowel/config.hcl .
cp mypolicy.wasm mypolicy-2.wasm
sha256sum mypolicy.wasm > mypolicy.wasm.sha256
echo '{}' | tee mypolicy.json backfill.json > patience.json
echo 'test:' > Makefile
echo '#!/bin/sh' > train.sh
printf '; MaxProcs: 4\n1 0 0 60 1 -1 -1 1 100 -1 1 1 1 -1 1 -1 -1 -1\n' | gzip > CTC-SP2-1996-3.1-cln.swf.gz
cat > job.sh <<'END'
#!/bin/sh
id=${SLURM_ARRAY_JOB_ID:-$SLURM_JOB_ID}
touch began.$id
while test -e began.$id && ! test -e end.$id; do sleep 0.1; done
END
rowel login $ROWEL_ADDR --ca ca.pem --cert "$certificates/root.pem" --key "$certificates/root.key"
`

// examplePrelude precedes every script. The examples' other tools are optional.
const examplePrelude = `set -eo pipefail
for_a_moment() { timeout 0.5 "$@" || test $? = 124; }
in_shell() { if command -v $1; then $1 -c "$2"; else rowel completion $1; fi; }
command -v jq > /dev/null || jq() { cat; }
`

func newExampleSite(t *testing.T) *exampleSite {
	issuer := oidctest.New(t)
	c := &cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}
	c.secure.signs = true
	c.secure.tls("issue", "user", "ann")
	c.form(1, "stabilization_time = \"100ms\"\n", fmt.Sprintf("oidc {\nissuer = %q\naudience = \"rowel\"\nuser_claim = \"account\"\n}\n", issuer.URL))
	c.secure.signs = false
	socket := "unix:" + filepath.Join(c.replicas[0].data, "rowel.sock")
	c.rowel("apply", "--yes", "--address", socket, writeFile(t, c.dir, "site.hcl", exampleSpec, 0o644))
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		c.addAgent(name, 8)
	}
	s := &exampleSite{cluster: c, work: t.TempDir(), controllers: []*process{c.replicas[0].process}}
	ports := freePorts(t, 12)
	s.added = &replica{probes: ports[10]}
	s.configureDaemons(t, ports)
	writeFile(t, s.work, "id-token", issuer.Token(map[string]any{"account": "nobody"}), 0o600)
	for _, dir := range []string{"check/disk", "automation/power", "automation/export"} {
		command(t, "cp", buildGuest(t, "../../plugins/"+dir), s.work)
	}
	// The embedded policy stands for every installed one, because the controllers have its machine code.
	policy := c.install(t, writeFile(t, s.work, "mypolicy.wasm", string(plugin.Embedded()), 0o644))
	registry := memoryRegistry(t)
	pushImage(t, registry+"/team/app:1", nil)
	s.names = strings.NewReplacer(
		" /", " "+s.work+"/",
		"ctl-1.example.org:6817", c.replicas[0].api, "ctl-2.example.org:6817", ports[0], "ctl-4.example.org:6821", ports[9],
		"registry.example.org", registry,
		"mypolicy@1.0.0", "$policy", "mypolicy@2.0.0", "$policy", "backfill@1.1.0", "$policy",
		" mypolicy ", " "+policy.Name+" ", " mypolicy\n", " "+policy.Name+"\n",
		"--nodes 5000 --jobs 10000", "--nodes 20 --jobs 50",
		`eval "$(rowel completion zsh)"`, `in_shell zsh 'autoload compinit; compinit -D -u; eval "$(rowel completion zsh)"'`,
		"rowel completion fish | source", "in_shell fish 'rowel completion fish | source'",
	)
	repository, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	s.environment = append(os.Environ(), "PATH="+filepath.Dir(rowel)+":"+os.Getenv("PATH"), "SHELL=/bin/sh", "HISTFILE=/dev/null",
		"ROWEL_CODE_CACHE="+testguest.CodeCache(t),
		"ROWEL_ADDR="+c.replicas[0].api, "ROWEL_LOGIN="+filepath.Join(s.work, "login.json"),
		"socket="+socket, "repository="+repository, "certificates="+c.secure.dir, "policy="+policy.String())
	s.shell(t, exampleFiles)
	return s
}

// configureDaemons writes the configurations of ctl-2, ctl-3, ctl-4 and node n5, which start later.
func (s *exampleSite) configureDaemons(t *testing.T, ports []string) {
	etc := filepath.Join(s.work, "etc/rowel")
	if err := os.MkdirAll(etc, 0o755); err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"ctl-2", "ctl-3", "ctl-4"} {
		file, data, peers := name+".hcl", filepath.Join(s.work, name), []string{s.replicas[0].raft}
		if name == "ctl-4" {
			file, data, peers = "config.hcl", filepath.Join(s.work, "var/lib/rowel"), nil
		}
		lendMachineCode(t, data)
		writeFile(t, etc, file, fmt.Sprintf("name = %q\ndata_dir = %q\n%s\napi { listen = %q }\n"+
			"raft {\nlisten = %q\npeers = %s\njoin_only = true\nstabilization_time = \"100ms\"\n}\nprobes { listen = %q }\nmetrics { listen = %q }\n",
			name, data, s.secure.settings("controller", name), ports[4*i], ports[4*i+1], hclList(peers), ports[4*i+2], ports[4*i+3]), 0o644)
	}
	writeFile(t, etc, "agent.hcl", fmt.Sprintf("name = \"n5\"\ndata_dir = %q\n%s\nagent {\ncontrollers = %s\nsocket = \"none\"\n}\n",
		filepath.Join(s.work, "n5"), s.secure.settings("agent", "n5"), hclList(s.addresses())), 0o644)
	lendMachineCode(t, filepath.Join(s.work, "dev"))
}

func (s *exampleSite) addControllers(t *testing.T) {
	for _, file := range []string{"config.hcl", "ctl-2.hcl", "ctl-3.hcl"} {
		s.controllers = append(s.controllers, start(t, file, "controller", "--config", filepath.Join(s.work, "etc/rowel", file)))
	}
	s.awaitVoterCount(t, 3)
}

func (s *exampleSite) awaitVoterCount(t testing.TB, n int) {
	eventually(t, hangTimeout, "all members vote", func() bool {
		members, _, err := s.client.Members(t.Context(), false)
		return err == nil && len(members) == n && !slices.ContainsFunc(members, func(m *wire.MemberStatus) bool { return !m.GetVoter() })
	})
}

func (s *exampleSite) stopControllers() {
	s.awaitVoterCount(s.t, 3)
	eventually(s.t, hangTimeout, "ctl-4 has the log", s.added.ready) // a new voter may still be catching up
	for _, p := range s.controllers {
		p.kill()
	}
}

var (
	exampleJob   = regexp.MustCompile(`([ =])7(\s)`)
	exampleArray = regexp.MustCompile(` (?:8|12)(_3|\s)`)
	exampleHost  = regexp.MustCompile(`[a-z]\S*:68\d\d|\.example\.|\bssh |=/`)
)

func (s *exampleSite) runStep(t *testing.T, step exampleStep, examples []string) {
	if len(examples) == 0 {
		t.Fatal("the command has no examples")
	}
	for i, example := range examples {
		line := s.names.Replace(strings.NewReplacer(step.replace...).Replace(example))
		if exampleHost.MatchString(line) {
			t.Fatalf("%q names a host or path outside the test: add a replacement", line)
		}
		if step.serves != "" && i == 0 {
			line = fmt.Sprintf("%s > daemon.log 2>&1 &\ntrap 'cat daemon.log' EXIT\n"+
				"until %s; do kill -0 $!; sleep 0.05; done; kill $!; wait $!\n", strings.TrimSpace(line), step.serves)
		}
		if exampleJob.MatchString(line) {
			line = withExampleJob("single", "", step.job, exampleJob.ReplaceAllString(line, "${1}$${single}${2}"))
		}
		if exampleArray.MatchString(line) {
			line = withExampleJob("array", "--array=3-4", step.job, exampleArray.ReplaceAllString(line, " $${array}${1}"))
		}
		s.shell(t, step.before+"\n"+line+"status=$?; wait; exit $status")
	}
	s.shell(t, step.after)
}

// withExampleJob wraps a script in the submission and the removal of a job, whose ID is in a variable.
func withExampleJob(variable, options, prepare, script string) string {
	return fmt.Sprintf("job=$(rowel submit --parsable --hold %[2]s job.sh); %[1]s=$job\n%[3]s\n%[4]s"+
		"test $? = 0; rowel cancel $%[1]s || true\n", variable, options, prepare, script)
}

func (s *exampleSite) shell(t *testing.T, script string) {
	t.Helper()
	ctx, cancel := timeout(t, 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", examplePrelude+script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = s.work, s.environment, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%s\n%v\n%s", script, err, out)
	}
}
