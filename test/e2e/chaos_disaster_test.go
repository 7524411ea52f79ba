package e2e

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
)

// disaster is a cluster whose jobs note their own starts and ends.
type disaster struct {
	*cluster
	random *rand.Rand
	db     *postgrestest.Server // nil: the nodes alone have the results
	names  []string             // of all jobs and elements
	saved  []string             // of those that were submitted before the backup
	doomed []int                // the scripts that were pending in the backup and are running at the loss
}

// disasterJob waits for the file of its gate. A test that has ended takes the directory with it.
const disasterJob = `name=$SLURM_JOB_NAME${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}
echo $$ >"$name.pid"; echo "$name" >>started
until [ -e $1 -o ! -e started ]; do sleep 0.1; done; sleep $2; echo "$name" >>ended`

// TestChaosDisaster loses all controllers and half of the nodes after a backup and further work, and rebuilds the cluster.
// Odd seeds have PostgreSQL, and their lost nodes keep nothing. Without it, those nodes return with their spools.
func TestChaosDisaster(t *testing.T) {
	for _, seed := range chaosSeeds(t) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			d, config := &disaster{random: rand.New(rand.NewPCG(seed, 0))}, "health { down_after = \"10s\" }\n"
			if seed%2 == 1 {
				d.db = postgrestest.New(t)
				config += fmt.Sprintf("accounting {\n  postgres { dsn = %q }\n}\n", d.db.DSN())
			}
			d.cluster = newCluster(t, 3, config)
			defer func() {
				if t.Failed() {
					stdout, _, _ := cli(t, d.cluster, "", "sacct", "-XD", "--format=JobID,JobName,State,Reason,Start,End,NodeList")
					t.Log(stdout)
				}
			}()
			d.workAndSave()
			outage := d.strike()
			d.rowel("backup", "restore", "--foreign", "--skip-jobs=1000", filepath.Join(d.dir, "nightly.backup"))
			for _, node := range d.agents {
				select {
				case <-node.done:
					node.start()
				default:
				}
			}
			// The backup does not have this node, so the saved jobs do not wait for its results.
			eventually(t, hangTimeout, "n2 is back", func() bool { return strings.Contains(d.rowel("sinfo", "-hN", "--format=%N"), "n2") })
			cli(t, d.cluster, "", "release", "--me") // the backup has the holds
			eventually(t, hangTimeout, "the attempts that the backup lacks are killed", func() bool {
				return !slices.ContainsFunc(d.doomed, func(pid int) bool { return syscall.Kill(pid, 0) == nil })
			})
			d.returnOldControllers()
			d.open("rebuilt")
			eventually(t, hangTimeout, "all nodes are back", func() bool {
				return d.rowel("sinfo", "--noheader", "--format=%D %t") == "4 idle\n" && !strings.Contains(d.rowel("status"), "mismatch")
			})
			d.awaitEnded(d.saved...)
			eventually(t, hangTimeout, "the queue is empty", func() bool { return d.rowel("squeue", "--noheader") == "" })
			d.check(outage)
		})
	}
}

// queue submits jobs that run until a gate opens, and returns their names.
func (d *disaster) queue(gate string, count int, options ...string) (names []string) {
	for range count {
		name, own := fmt.Sprint(gate, len(d.names)), slices.Clone(options)
		elements := []string{name}
		if d.random.IntN(3) == 0 {
			own, elements = append(own, "--array=1-2"), []string{name + "_1", name + "_2"}
		}
		seconds := strconv.Itoa(d.random.IntN(2))
		d.rowel(slices.Concat([]string{"sbatch", "--requeue", "-t5", "-Alab", "-D", d.dir, "-o/dev/null", "-J", name}, own,
			[]string{filepath.Join(d.dir, "job.sh"), gate + ".open", seconds})...)
		names, d.names = append(names, elements...), append(d.names, elements...)
	}
	return names
}

func (d *disaster) open(gate string) { writeFile(d.t, d.dir, gate+".open", "", 0o644) }

func (d *disaster) noted(file string) []string {
	text, _ := os.ReadFile(filepath.Join(d.dir, file))
	return strings.Fields(string(text))
}

func (d *disaster) awaitNoted(file string, names []string) {
	d.t.Helper()
	eventually(d.t, hangTimeout, fmt.Sprint(names, " have ", file), func() bool {
		noted := d.noted(file)
		return !slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(noted, name) })
	})
}

func (d *disaster) awaitEnded(names ...string) { d.awaitNoted("ended", names) }

func (d *disaster) workAndSave() {
	writeFile(d.t, d.dir, "job.sh", "#!/bin/sh\n"+disasterJob+"\n", 0o644)
	for _, name := range []string{"n1", "n3", "n4"} {
		d.addAgent(name, 16)
	}
	d.rowel("apply", "--yes", writeFile(d.t, d.dir, "spec.hcl",
		"priority {\nhalf_life = \"87600h\"\nfair_share = 1\n}\npartition \"main\" { default = true }\naccount \"lab\" {}\n", 0o644))
	d.rowel("sacctmgr", "-i", "modify", "account", "lab", "set", "GrpTRESMins=cpu=100000")
	d.open("day")
	d.awaitEnded(d.queue("day", 3)...)
	evening := d.queue("evening", 3)
	d.awaitNoted("started", slices.Concat(evening, d.queue("outage", 2, "-wn1"), d.queue("rebuilt", 1, "-wn1"), d.queue("rebuilt", 2, "-wn3")))
	evening = append(evening, d.queue("evening", 3, "--hold")...)
	outage := d.queue("outage", 2, "--hold", "-wn1")
	doomed := d.queue("rebuilt", 1, "--hold")
	d.rowel("backup", "save", filepath.Join(d.dir, "nightly.backup"))
	d.saved = slices.Clone(d.names)

	d.addAgent("n2", 16)
	d.rowel("release", "--me")
	d.open("evening")
	d.awaitEnded(append(evening, d.queue("evening", 3)...)...)
	d.awaitNoted("started", slices.Concat(outage, doomed, d.queue("outage", 1, "-wn2")))
	for _, name := range doomed {
		pid, _ := strconv.Atoi(d.noted(name + ".pid")[0])
		d.doomed = append(d.doomed, pid)
	}
	eventually(d.t, hangTimeout, "the evening's jobs are recorded", func() bool {
		ended := strings.Count(d.rowel("sacct", "-Xn", "--format=State"), "COMPLETED")
		return ended == len(d.noted("ended")) && (d.db == nil || len(rows(d.t.(*testing.T), d.db)) == ended)
	})
}

// strike replaces the controllers by empty ones and reboots n3 and n4. It returns when the outage began.
func (d *disaster) strike() (began time.Time) {
	for _, r := range d.replicas {
		r.kill()
	}
	lost := d.agents[1:3]
	for i, node := range lost {
		spool := filepath.Join(d.dir, fmt.Sprint("n", i+3))
		killNode(d.t.(*testing.T), node, spool)
		node.changeBootID()
		if d.db != nil {
			removeAll(d.t, spool)
		}
	}
	began = time.Now()
	d.open("outage")
	d.awaitEnded(slices.DeleteFunc(slices.Clone(d.names), func(name string) bool { return !strings.HasPrefix(name, "outage") })...)
	time.Sleep(2 * time.Second) // so that a bill for the outage shows
	for _, r := range d.replicas {
		move(d.t, r.data, r.data+".lost")
		lendMachineCode(d.t, r.data)
		r.start()
	}
	eventually(d.t, hangTimeout, "the status warns of the refused nodes", func() bool {
		stdout, _, _ := cli(d.t, d.cluster, "", "status", "--address", d.leader().api)
		members, _, _ := cli(d.t, d.cluster, "", "member", "list")
		return strings.Contains(stdout, "cluster ID mismatch") && strings.Count(members, " ok ") == 3
	})
	lost[d.random.IntN(2)].start() // the other returns after the restore
	return began
}

// killNode kills an agent and its jobs.
func killNode(t *testing.T, agent *process, spool string) {
	agent.kill()
	eventually(t, hangTimeout, "nothing is left of the node", func() bool {
		left := processesOf(t, spool)
		for _, process := range left {
			pid, _ := strconv.Atoi(filepath.Base(strings.Fields(process)[0]))
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		return len(left) == 0
	})
}

// returnOldControllers starts a majority of the lost controllers in place of their successors, until they have left service.
func (d *disaster) returnOldControllers() {
	if d.db != nil {
		d.rowel("backup", "take-over-archive")
	}
	returning := slices.Clone(d.replicas)
	d.random.Shuffle(len(returning), func(i, j int) { returning[i], returning[j] = returning[j], returning[i] })
	returning[0].awaitLogged("cluster replaces another")
	returning = returning[1:]
	for _, r := range returning {
		r.kill()
		move(d.t, r.data, r.data+".new")
		move(d.t, r.data+".lost", r.data)
	}
	for _, r := range returning {
		r.start()
	}
	for _, r := range returning {
		if status := r.wait(hangTimeout); status != core.ExitOK {
			d.t.Errorf("the old %s exits %d", r.name, status)
		}
		removeAll(d.t, r.data)
		move(d.t, r.data+".new", r.data)
	}
	for _, r := range returning {
		r.start()
	}
}

func move(t testing.TB, from, to string) {
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

func removeAll(t testing.TB, dir string) {
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
}

// check compares the history, the shares, the budget and the archive with the jobs' own notes.
func (d *disaster) check(outage time.Time) {
	t := d.t.(*testing.T)
	ended := slices.Sorted(slices.Values(d.noted("ended")))
	if want := slices.Sorted(slices.Values(d.names)); !slices.Equal(ended, want) {
		t.Errorf("each job must end once:\n got %v\nwant %v", ended, want)
	}
	var completed []string
	var seconds, attempts int
	for line := range strings.Lines(d.rowel("sacct", "-XnPD", "--format=JobName,JobID,State,ElapsedRaw,End")) {
		fields := strings.Split(strings.TrimSpace(line), "|")
		if _, index, isElement := strings.Cut(fields[1], "_"); isElement {
			fields[0] += "_" + index
		}
		end, _ := time.ParseInLocation("2006-01-02T15:04:05", fields[4], time.Local)
		if fields[2] == core.JobCompleted.String() {
			completed = append(completed, fields[0])
		} else if end.After(outage) {
			t.Errorf("a lost attempt is billed for the outage: %s", line)
		}
		elapsed, _ := strconv.Atoi(fields[3])
		seconds, attempts = seconds+elapsed, attempts+1
	}
	if slices.Sort(completed); !slices.Equal(completed, ended) {
		t.Errorf("sacct and the jobs differ:\n got %v\nwant %v", completed, ended)
	}
	got := ""
	defer func() {
		t.Logf("sacct has %d seconds in %d attempts; sshare and the budget have %s", seconds, attempts, got)
	}()
	eventually(t, hangTimeout, "the shares, the budget and the archive agree with sacct", func() bool {
		shares, _ := strconv.Atoi(strings.Fields(d.rowel("sshare", "-nP", "-Alab", "--format=RawUsage"))[0])
		spent := regexp.MustCompile(`(?s)"spent/account:lab".*?\bcpu=([\d.]+)`).FindStringSubmatch(d.rowel("plugin", "state", "show", "--json", "budget"))
		budget, _ := strconv.ParseFloat(append(spent, "", "")[1], 64)
		got = fmt.Sprint(shares, budget)
		rounded := func(value float64) bool { return math.Abs(value-float64(seconds)) <= 1 } // both decay a little
		archived := attempts
		if d.db != nil {
			archived = 0
			for _, n := range rows(t, d.db) {
				archived += n
			}
		}
		return rounded(float64(shares)) && rounded(budget) && archived == attempts
	})
}
