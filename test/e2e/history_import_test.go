package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// fakeAccounting returns a function that prepares an import from testdata/fakesacct, and the file that pauses it.
func fakeAccounting(t testing.TB, c *cluster, jobs int) (importer func(args ...string) *exec.Cmd, pause string) {
	t.Helper()
	fake, err := testenv.Build("fakesacct", nil, "./test/testdata/fakesacct")
	if err != nil {
		t.Fatal(err)
	}
	dir, end := t.TempDir(), time.Now().Unix()
	for _, name := range []string{"sacct", "scontrol"} {
		if err := os.Symlink(fake, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	pause = filepath.Join(dir, "pause")
	return func(args ...string) *exec.Cmd {
		args = append([]string{"import", "slurm", "--live", "--only", "history", "--slurm-bin", dir}, args...)
		cmd := exec.CommandContext(t.Context(), rowel, args...)
		cmd.Dir, cmd.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","),
			fmt.Sprint("FAKE_JOBS=", jobs), fmt.Sprint("FAKE_END=", end), "FAKE_PAUSE="+pause)
		return cmd
	}, pause
}

func succeed(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// TestHistoryImportReachesEveryController imports while one controller is down, kills the command and the leader,
// resumes, and replaces the old leader.
func TestHistoryImportReachesEveryController(t *testing.T) {
	t.Parallel()
	const jobs = 1200
	c := newCluster(t, 3, "jobs { retention = \"1s\" }\n")
	run := func(args ...string) string {
		t.Helper()
		stdout, stderr, code := cli(t, c, "", args...)
		if code != 0 {
			t.Fatalf("rowel %v: exit code %d\n%s", args, code, stderr)
		}
		return stdout
	}
	run("apply", "--yes", writeFile(t, c.dir, "spec.hcl", "jobs { store_scripts = true }\n", 0o644))
	own := c.script("own", "echo kept")
	own.Spec.NoRequeue = true
	ownID := c.submit(own)[0] // an imported job has the same ID
	run("cancel", ownID.String())

	importer, pause := fakeAccounting(t, c, jobs)
	if out := succeed(t, importer("--dry-run")); !strings.Contains(out, fmt.Sprint("import ", jobs)) {
		t.Fatalf("the dry run says %q", out)
	}
	leader := c.leader()
	absent := c.replicas[slices.IndexFunc(c.replicas, func(r *replica) bool { return r != leader })]
	absent.kill()
	writeFile(t, filepath.Dir(pause), "pause", "", 0o644)
	first := importer("--yes")
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "half of the jobs are imported", func() bool {
		_, err := os.Stat(pause + ".reached")
		return err == nil
	})
	_ = first.Process.Kill()
	_ = first.Wait()
	if err := os.Remove(pause); err != nil {
		t.Fatal(err)
	}
	absent.start()
	eventually(t, hangTimeout, "the absent controller is back", absent.ready)
	leader.kill()
	succeed(t, importer("--yes", "--retry-timeout", hangTimeout.String()))

	if err := os.RemoveAll(leader.data); err != nil {
		t.Fatal(err)
	}
	lendMachineCode(t, leader.data)
	leader.start()
	for _, r := range c.replicas {
		client, err := api.New([]string{r.api}, api.WithRetryTimeout(hangTimeout))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		eventually(t, hangTimeout, r.name+" has each job once", func() bool {
			found, _, _ := client.History(t.Context(), api.HistoryFilter{Stale: true, Complete: true}) // in two pages
			return len(found) == jobs+1
		})
	}
	eventually(t, hangTimeout, "the replaced controller leads", func() bool {
		cli(t, c, "", "member", "transfer", leader.name)
		return leader.leads()
	})
	if out := succeed(t, importer("--yes")); !strings.Contains(out, "Changes made: 0,") {
		t.Errorf("a repeated import says %q", out)
	}
	eventually(t, hangTimeout, "the replaced controller has the script of Rowel's own job", func() bool {
		return strings.Contains(run("sacct", "-B", "-j", ownID.String()), "echo kept")
	})
	for _, tc := range []struct{ args, want string }{
		{"-n -B -j 8", "#!/bin/sh\necho 1\n\n"},
		{"-nP -j 8.batch -o jobid,state,ntasks", "8.batch|COMPLETED|1\n"},
		{"-nPX -j 1 -o jobname", "own\n"},
		{"-nPXD -j 1 -o state", "COMPLETED\nCANCELLED"},
	} {
		if got := run(append([]string{"sacct"}, strings.Fields(tc.args)...)...); !strings.HasPrefix(got, tc.want) {
			t.Errorf("sacct %s prints %q, want %q", tc.args, got, tc.want)
		}
	}
	if _, _, err := c.client.Job(t.Context(), core.JobRef{ID: jobs}, false); err != nil {
		t.Errorf("an imported job is not found: %v", err)
	}
}

func TestHistoryImportRespectsRetention(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "accounting { max_age = \"876h\" }\n") // 36.5 days, with one job on each
	importer, _ := fakeAccounting(t, c, 360)
	if out := succeed(t, importer("--yes", "--history-since", "now-60hours")); !strings.Contains(out, "import 3\n") || strings.Contains(out, "max_age") {
		t.Errorf("with --history-since: %q", out)
	}
	if out := succeed(t, importer("--yes")); !strings.Contains(out, "import 34\n") || !strings.Contains(out, "accounting.max_age") {
		t.Errorf("beyond max_age: %q", out)
	}
}

// BenchmarkHistoryImport imports each number of rows in HISTORY_ROWS into a new controller. Its metric time/linear is 1
// if the time for a row is that of the first size.
func BenchmarkHistoryImport(b *testing.B) {
	sizes := strings.Fields(os.Getenv("HISTORY_ROWS"))
	if len(sizes) == 0 {
		sizes = []string{"100000", "1000000"}
	}
	var firstPerRow float64
	for _, size := range sizes {
		rows, _ := strconv.Atoi(size)
		b.Run(size, func(b *testing.B) {
			c := newCluster(b, 1, "")
			importer, _ := fakeAccounting(b, c, rows/2)
			pid := c.replicas[0].daemon()
			measure := func(name string, cmd *exec.Cmd) (cpuSeconds float64) {
				began, before := time.Now(), cpuSecondsOf(pid)
				succeed(b, cmd)
				cpuSeconds = cpuSecondsOf(pid) - before + (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
				b.ReportMetric(time.Since(began).Seconds(), name+"-s")
				b.ReportMetric(cpuSeconds, name+"-cpu-s")
				return cpuSeconds
			}
			first := importer("--yes")
			perRow := measure("import", first) / float64(rows)
			if firstPerRow == 0 {
				firstPerRow = perRow
			}
			b.ReportMetric(perRow/firstPerRow, "time/linear")
			b.ReportMetric(float64(first.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)/1024, "command-MiB")
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
			for _, found := range regexp.MustCompile(`(VmHWM|RssAnon):\s*(\d+)`).FindAllStringSubmatch(string(status), -1) {
				kib, _ := strconv.ParseFloat(found[2], 64)
				b.ReportMetric(kib/1024, "controller-"+found[1]+"-MiB")
			}
			if file, err := os.Stat(filepath.Join(c.replicas[0].data, "history.db")); err == nil {
				b.ReportMetric(float64(file.Size())/(1<<20), "file-MiB")
			}
			measure("repeat", importer("--yes"))
			for name, args := range map[string]string{
				"job":    "sacct -j 77",
				"day":    "sacct -a -S now-181days -E now-180days -o jobid,maxrss",
				"user":   "sacct -X -u user7 -S now-400days",
				"report": "sreport cluster AccountUtilizationByUser start=now-400days end=now",
			} {
				query := exec.Command(rowel, strings.Fields(args)...)
				query.Env = first.Env
				measure(name, query)
			}
		})
	}
}

// cpuSecondsOf returns the CPU time of a process.
func cpuSecondsOf(pid int) float64 {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(stat), ") ")
	var ticks float64
	for _, field := range strings.Fields(rest)[11:13] {
		n, _ := strconv.ParseFloat(field, 64)
		ticks += n
	}
	return ticks / 100
}
