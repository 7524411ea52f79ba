// Command peers runs the same commands on Slurm and on Rowel, in turn, and prints the medians as a Markdown table.
// Each system has four nodes of 16 CPUs, or up to 256 in the wide suite, on loopback, without cgroups for jobs, in
// private namespaces. Run it with `make bench-peers`, which unpacks Slurm. It requires Debian, root and gcc, and for
// the wide suite libpmix-dev and pkg-config.
package main

import (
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
	"syscall"
	"time"
)

// isolatedVariable is set in the process that runs inside the namespaces.
const isolatedVariable = "ROWEL_PEERS_ISOLATED"

// slurmVariable names the directory into which test/tools.sh has unpacked Slurm.
const slurmVariable = "ROWEL_TEST_SLURM"

// The accounts user0 to user99 exist inside the namespaces.
const firstUID, usersGID = 20000, 100

// maxNodes keeps the ports of slurmd below those of Rowel.
const maxNodes = 1000

type options struct {
	rowel, setups string
	rows          *regexp.Regexp
	runs, pending int
	shell         string
	suites        string
	seed          uint64
	window        time.Duration
	widths        []int
}

func main() {
	var o options
	flag.StringVar(&o.rowel, "rowel", "bin/rowel", "the rowel `binary`")
	flag.StringVar(&o.setups, "setups", "ha,tls", "comma-separated Rowel setups: plain, tls, ha")
	rows := flag.String("rows", "", "measure only the rows whose title matches this `regexp`")
	flag.IntVar(&o.runs, "runs", 5, "runs of each slow measurement; quick commands run ten times as often")
	flag.IntVar(&o.pending, "pending", 50_000, "jobs in the long queue")
	flag.StringVar(&o.shell, "shell", "", "at the end, run this shell `command` with the first Rowel setup's commands on PATH")
	flag.StringVar(&o.suites, "suites", "commands,queue,wide,replay", "comma-separated tables; each gets new clusters")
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
	if o.rows, err = regexp.Compile(*rows); err == nil && (o.runs < 1 || o.pending < 1 || o.window <= 0 || flag.NArg() > 0) {
		err = errors.New("-runs, -pending and -window must be positive, and there are no arguments")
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

// isolate runs this program again in new namespaces. Every daemon ends with the PID namespace, whose first process is
// a shell that reaps orphans.
func isolate(suite string) error {
	if os.Geteuid() != 0 {
		return errors.New("requires root, to create namespaces")
	}
	path := "/usr/bin:/usr/sbin:/bin:/sbin:" + os.Getenv("PATH")
	if err := os.Setenv("PATH", path); err != nil {
		return err
	}
	slurm := os.Getenv(slurmVariable)
	if slurm == "" {
		return fmt.Errorf("%s is not set: run make bench-peers", slurmVariable)
	}
	for _, program := range []string{"munged", "ip", "gcc"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%s not found: install munge, iproute2 and gcc", program)
		}
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "peers")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	inner := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", `"$@"; exit`, "-", self)
	inner.Args = append(append(inner.Args, os.Args[1:]...), "-suites", suite)
	inner.Env = []string{"PATH=" + path, "HOME=" + work, "LC_ALL=C", isolatedVariable + "=" + work, slurmVariable + "=" + slurm}
	inner.Stdout, inner.Stderr = os.Stdout, os.Stderr
	inner.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return inner.Run()
}

func run(o options) (err error) {
	if o.rowel, err = filepath.Abs(o.rowel); err != nil {
		return err
	}
	suite := map[string]func([]*system, options) error{"commands": compareCommands, "queue": compareQueries, "replay": compareSchedules}[o.suites]
	if suite == nil && o.suites != "wide" {
		return fmt.Errorf("unknown suite %q: use commands, queue, wide or replay", o.suites)
	}
	if first, _, _ := strings.Cut(o.setups, ","); o.suites == "replay" { // one cluster for each policy
		o.setups = first + "," + first
	}
	work := os.Getenv(isolatedVariable)
	if err := prepareNamespaces(work); err != nil {
		return err
	}
	if o.suites == "wide" {
		return compareWide(work, o)
	}
	slurm := &system{dir: filepath.Join(work, "slurm"), nodes: nodes}
	if err := startSlurm(slurm); err != nil {
		return err
	}
	systems := []*system{slurm}
	for i, name := range strings.Split(o.setups, ",") {
		rowel, err := startRowel(system{dir: filepath.Join(work, fmt.Sprint(name, i)), nodes: nodes}, o.rowel, name, 18000+100*i)
		if err != nil {
			return err
		}
		systems = append(systems, rowel)
	}
	time.Sleep(10 * time.Second) // new controllers compile their policy, which would slow down every system
	if err := suite(systems, o); err != nil {
		return err
	}
	return runShell(systems[1], o)
}

func runShell(s *system, o options) error {
	if o.shell == "" {
		return nil
	}
	shell := s.command("/bin/sh", "-c", o.shell)
	shell.Stdout, shell.Stderr = os.Stdout, os.Stderr
	return shell.Run()
}

func prepareNamespaces(work string) error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	// Slurm resolves no names on a machine that has only 127.0.0.1. It also uses a connection for each request.
	out, err := exec.Command("sh", "-ec", `
		chmod 755 "$1"
		ip link set lo up
		ip address add 192.0.2.1/32 dev lo
		echo 1 >/proc/sys/net/ipv4/tcp_tw_reuse
		echo "127.0.0.1 localhost $2 ${2%%.*} n0 n1 n2 n3" >"$1/hosts"
		mount --bind "$1/hosts" /etc/hosts
		cp /etc/passwd "$1/passwd"
		for i in $(seq 0 99); do echo "user$i:x:$(($3 + i)):100::/:/bin/sh"; done >>"$1/passwd"
		mount --bind "$1/passwd" /etc/passwd
		mount -t tmpfs -o mode=755 none /run
		mkdir /run/munge
		mount -t overlay overlay -o "lowerdir=$ROWEL_TEST_SLURM/usr:/usr" /usr
		mount --bind "$ROWEL_TEST_SLURM"/usr/lib/*/slurm-wlm /usr/lib/*/slurm-wlm`, "-", work, host, fmt.Sprint(firstUID)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("set up the namespaces: %w: %s", err, out)
	}
	return nil
}
