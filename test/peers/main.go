// Command peers runs the same commands on Slurm and on Rowel, in turn, and prints the medians as a Markdown table.
// Each system has four nodes of 16 CPUs, up to 256 in the wide suite and one in the idle suite, on loopback, without
// cgroups for jobs, in private namespaces. Run it with `make bench-peers`, which unpacks Slurm. It requires Debian, root
// and gcc, and for the wide suite libpmix-dev and pkg-config.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/test/internal/bench"
)

// isolatedVariable is set in the process that runs inside the namespaces.
const isolatedVariable = "ROWEL_PEERS_ISOLATED"

// slurmVariable names the directory into which test/scripts/tools.sh has unpacked Slurm.
const slurmVariable = "ROWEL_TEST_SLURM"

// The accounts user0 to user99 exist inside the namespaces.
const firstUID, usersGID = 20000, 100

// maxNodes keeps the ports of slurmd below those of Rowel.
const maxNodes = 1000

type options struct {
	rowel, setups string
	baseline      string
	cgroups       bool
	rows          *regexp.Regexp
	runs, pending int
	shell         string
	suites        string
	seed          uint64
	window, idle  time.Duration
	widths        []int
	contenders    []contender // Slurm, the setups, and then the baseline
}

func main() {
	var o options
	flag.StringVar(&o.rowel, "rowel", "bin/rowel", "the rowel `binary`")
	flag.StringVar(&o.setups, "setups", "ha,tls", "comma-separated Rowel setups: plain, tls, ha")
	flag.StringVar(&o.baseline, "baseline", "", "also measure the first setup with this other rowel `binary`, and print the ratios (default: none)")
	flag.BoolVar(&o.cgroups, "cgroups", false, "give Rowel's jobs cgroups, to compare with -baseline; Slurm's have none")
	flag.DurationVar(&o.idle, "idle", time.Minute, "length of each measurement of the idle suite")
	rows := flag.String("rows", "", "measure only the rows whose title matches this `regexp`")
	flag.IntVar(&o.runs, "runs", 5, "runs of each slow measurement; quick commands run ten times as often")
	flag.IntVar(&o.pending, "pending", 50_000, "jobs in the long queue")
	flag.StringVar(&o.shell, "shell", "", "at the end, run this shell `command` with the first Rowel setup's commands on PATH")
	flag.StringVar(&o.suites, "suites", "commands,queue,wide,idle,replay", "comma-separated tables; each gets new clusters")
	flag.Uint64Var(&o.seed, "seed", 1, "of the replayed workload")
	flag.DurationVar(&o.window, "window", 6*time.Minute, "in which the replayed jobs arrive")
	o.widths = []int{16, 64, 256}
	flag.Func("nodes", "comma-separated cluster `sizes` of the wide suite (default 16,64,256)", func(list string) error {
		o.widths = nil
		for field := range strings.SplitSeq(list, ",") {
			size, err := strconv.Atoi(field)
			if err != nil || size < 1 || size > maxNodes || slices.Contains(o.widths, size) {
				return fmt.Errorf("expected different numbers from 1 to %d", maxNodes)
			}
			o.widths = append(o.widths, size)
		}
		return nil
	})
	flag.Parse()
	var err error
	if o.rows, err = regexp.Compile(*rows); err == nil && (o.runs < 1 || o.pending < 1 || min(o.window, o.idle) <= 0 || flag.NArg() > 0) {
		err = errors.New("-runs, -pending, -window and -idle must be positive, and there are no arguments")
	}
	switch {
	case err != nil:
	case os.Getenv(isolatedVariable) == "":
		for suite := range strings.SplitSeq(o.suites, ",") {
			if err = isolate(suite); err != nil {
				break
			}
		}
	default:
		err = run(o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench-peers:", err)
		os.Exit(1)
	}
}

// isolate runs one suite in new namespaces.
func isolate(suite string) error {
	slurm := os.Getenv(slurmVariable)
	if slurm == "" {
		return fmt.Errorf("%s is not set: run make bench-peers", slurmVariable)
	}
	work, err := os.MkdirTemp("", "peers")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	env := []string{"HOME=" + work, "LC_ALL=C", isolatedVariable + "=" + work, slurmVariable + "=" + slurm}
	return bench.Isolate(context.Background(), os.Stdout, env, append(os.Args[1:], "-suites", suite)...)
}

func (o options) listContenders(slurmVersion string) ([]contender, error) {
	names := strings.Split(o.setups, ",")
	switch o.suites {
	case "replay": // one cluster for each policy
		names = []string{names[0], names[0]}
	case "wide", "idle":
		names = []string{"ha"}
	}
	all := []contender{{setup: setup{title: "Slurm " + slurmVersion[strings.LastIndex(slurmVersion, " ")+1:]}}}
	for _, name := range names {
		if _, ok := setups[name]; !ok {
			return nil, fmt.Errorf("unknown setup %q: use plain, tls or ha", name)
		}
		all = append(all, contender{setup: setups[name], binary: o.rowel, cgroups: o.cgroups})
	}
	if o.baseline == "" {
		return all, nil
	}
	binary, err := filepath.Abs(o.baseline)
	_, missing := exec.LookPath(binary)
	baseline := all[1]
	baseline.title, baseline.binary = "baseline", binary
	return append(all, baseline), cmp.Or(err, missing)
}

func run(o options) (err error) {
	if o.rowel, err = filepath.Abs(o.rowel); err != nil {
		return err
	}
	suite := map[string]func([]*system, options) error{"commands": compareCommands, "queue": compareQueries, "replay": compareSchedules}[o.suites]
	if suite == nil && o.suites != "wide" && o.suites != "idle" {
		return fmt.Errorf("unknown suite %q: use commands, queue, wide, idle or replay", o.suites)
	}
	work := os.Getenv(isolatedVariable)
	version, err := prepareNamespaces(work)
	if err != nil {
		return err
	}
	if o.contenders, err = o.listContenders(version); err != nil {
		return err
	}
	if suite == nil {
		return compareWide(work, o)
	}
	systems := make([]*system, len(o.contenders))
	for i, c := range o.contenders {
		var group *cgroup
		if group, err = newCgroup(); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, group.remove()) }()
		if systems[i], err = c.start(i, nodes, group.dir); err != nil {
			return err
		}
		systems[i].cpuSeconds = group.cpuSeconds
	}
	if err := systems[1].AwaitPolicies(); err != nil {
		return err
	}
	if err := suite(systems, o); err != nil {
		return err
	}
	return runShell(systems[1], o)
}

func runShell(s *system, o options) error {
	if o.shell == "" {
		return nil
	}
	shell := s.Command("/bin/sh", "-c", o.shell)
	shell.Stdout, shell.Stderr = os.Stdout, os.Stderr
	return shell.Run()
}

func prepareNamespaces(work string) (slurmVersion string, _ error) {
	site := bench.Site{Title: "set up the namespaces", Dir: work, Bin: "/bin"}
	// Slurm resolves no names on a machine that has only 127.0.0.1. It also uses a connection for each request.
	return site.Output("bash", "-ec", `
		hash munged gcc || { echo "install munge and gcc" >&2; exit 1; }
		chmod 755 "$1"
		ip address add 192.0.2.1/32 dev lo
		echo 1 >/proc/sys/net/ipv4/tcp_tw_reuse
		echo "127.0.0.1 localhost $HOSTNAME ${HOSTNAME%%.*} n0 n1 n2 n3" >"$1/hosts"
		mount --bind "$1/hosts" /etc/hosts
		cp /etc/passwd "$1/passwd"
		for i in $(seq 0 99); do echo "user$i:x:$(($2 + i)):100::/:/bin/sh"; done >>"$1/passwd"
		mount --bind "$1/passwd" /etc/passwd
		mount -t tmpfs -o mode=755 none /run
		mkdir /run/munge
		mount -t overlay overlay -o "lowerdir=$ROWEL_TEST_SLURM/usr:/usr" /usr
		mount --bind "$ROWEL_TEST_SLURM"/usr/lib/*/slurm-wlm /usr/lib/*/slurm-wlm
		slurmd -V`, "-", work, fmt.Sprint(firstUID))
}
