package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// commonOptions are the 40 options that scripts and user guides have most often, each with the values to try.
var commonOptions = [][]string{
	{"--nodes", "1", "2", "2"},
	{"--ntasks", "2", "4", "4"},
	{"--ntasks-per-node", "2", "4"},
	{"--ntasks-per-socket", "2"},
	{"--ntasks-per-core", "1"},
	{"--ntasks-per-gpu", "1", "2"},
	{"--cpus-per-task", "1", "2", "3"},
	{"--cpus-per-gpu", "2"},
	{"--threads-per-core", "1"},
	{"--hint", "nomultithread", "nomultithread", "multithread"},
	{"--mem", "1000", "2G", "0"},
	{"--mem-per-cpu", "300", "1G"},
	{"--mem-per-gpu", "1500"},
	{"--gres", "gpu:1", "gpu:2"},
	{"--gpus", "2", "4"},
	{"--gpus-per-node", "1", "2"},
	{"--gpus-per-task", "1"},
	{"--exclusive"},
	{"--overcommit"},
	{"--distribution", "block", "cyclic"},
	{"--constraint", "new"},
	{"--nodelist", "n1", "n[1-2]"},
	{"--exclude", "n0"},
	{"--partition", "high", "high,main"},
	{"--reservation", "booked", "second"},
	{"--account", "lab"},
	{"--qos", "fast"},
	{"--time", "10", "1:30:00"},
	{"--time-min", "5"},
	{"--licenses", "lic:2"},
	{"--dependency", "singleton"},
	{"--array", "3"},
	{"--job-name", "name"},
	{"--comment", "text"},
	{"--output", "o/%x.%j", "%x-%u.log"},
	{"--error", "e.%j"},
	{"--chdir", "sub"},
	{"--export", "ALL,GIVEN=1"},
	{"--mail-type", "END"},
	{"--no-requeue"},
}

// batchOptions are those of commonOptions that srun lacks.
var batchOptions = []string{"--array", "--no-requeue"}

// stepOptions are what a batch script gives to its second step.
var stepOptions = []string{
	"--ntasks=1", "--ntasks=2", "--nodes=1 --ntasks=1", "--ntasks=1 --exact", "--ntasks=1 --exclusive", "--ntasks=1 --overlap",
	"--ntasks=1 --cpus-per-task=2", "--ntasks-per-node=1", "--ntasks=1 --mem=200", "--ntasks=2 --mem-per-cpu=100",
	"--ntasks=1 --gres=gpu:1", "--ntasks=1 --gres=none", "--distribution=cyclic", "--hint=nomultithread",
}

const (
	optionsPerSeed = 5
	pairSeeds      = 300 // these have every pair of options
	pairsPerSite   = 30  // consecutive seeds that share a site
)

// request is a seed's job. It runs once from sbatch with two steps, and once from srun.
type request struct {
	seed      int
	job, step []string
}

func (r request) String() string {
	return fmt.Sprint(r.seed, " ", strings.Join(r.job, " "), " -- ", strings.Join(r.step, " "))
}

// value returns the value of one of the job's options.
func (r request) value(option string) (value string, given bool) {
	for _, word := range r.job {
		if name, value, _ := strings.Cut(word, "="); name == option {
			return value, true
		}
	}
	return "", false
}

// has reports whether the job has any of the options.
func (r request) has(options ...string) bool {
	return slices.ContainsFunc(options, func(option string) bool {
		_, given := r.value(option)
		return given
	})
}

// complete adds what an option cannot do without.
func (r *request) complete() {
	if r.has("--gpus-per-task") && !r.has("--ntasks", "--gpus") {
		r.job = append(r.job, "--ntasks=4")
	}
	if r.has("--ntasks-per-gpu", "--cpus-per-gpu", "--mem-per-gpu") && !r.has("--gres", "--gpus", "--gpus-per-node", "--gpus-per-task") {
		r.job = append(r.job, "--gres=gpu:2")
	}
}

// generateRequests returns the seeds from 1 to last. Each adds the options that have met its others least often.
func generateRequests(last int) (requests []request) {
	met := map[[2]int]int{}
	for seed := 1; seed <= last; seed++ {
		g, r := generator{Rand: rand.New(rand.NewPCG(uint64(seed), 3))}, request{seed: seed}
		order := g.Perm(len(commonOptions))
		for n := 1; n < optionsPerSeed; n++ {
			meetings := func(option int) (sum int) {
				for _, chosen := range order[:n] {
					sum += min(met[[2]int{chosen, option}], 1)*100 + met[[2]int{chosen, option}]
				}
				return sum
			}
			slices.SortStableFunc(order[n:], func(a, b int) int { return meetings(a) - meetings(b) })
		}
		for _, a := range order[:optionsPerSeed] {
			for _, b := range order[:optionsPerSeed] {
				met[[2]int{a, b}]++
			}
			word := commonOptions[a][0]
			if values := commonOptions[a][1:]; len(values) > 0 {
				word += "=" + g.one(values...)
			}
			r.job = append(r.job, word)
		}
		if g.IntN(8) > 0 { // the others are refused
			r.complete()
		}
		r.step = strings.Fields(g.one(stepOptions...))
		requests = append(requests, r)
	}
	return requests
}

// generatePairSite returns the site of the seeds from first, and the arguments of scontrol that create its reservations.
// Its nodes are equal, so that a free choice among them changes no total.
func generatePairSite(first int) (site *scenario, reservations []string) {
	g := generator{Rand: rand.New(rand.NewPCG(uint64(first), 4))}
	index := first / pairsPerSite
	selection, threads := "CR_Core_Memory", 2-index%2
	if index%4 == 3 {
		selection = "CR_CPU_Memory"
	}
	for n, feature := range []string{"old", "new", "new", "new", "new"} {
		g.Nodes = append(g.Nodes, fmt.Sprintf(
			"NodeName=n%d Sockets=2 CoresPerSocket=%d ThreadsPerCore=%d RealMemory=32000 Gres=gpu:4 Features=%s", n, 8/threads, threads, feature))
	}
	g.Settings = []string{
		"SelectTypeParameters=" + selection, "Licenses=lic:4", "AccountingStorageTRES=gres/gpu,license/lic",
		[]string{"DefMemPerCPU=500", "DefMemPerCPU=100", "DefMemPerNode=2000"}[index%3],
		"PartitionName=main Nodes=ALL Default=YES " + g.one("MaxTime=240", "MaxTime=240 DefaultTime=60"),
		"PartitionName=high Nodes=n[1-4] " + g.one("MaxTime=100", "MaxTime=100 PriorityTier=2", "MaxTime=100 DefMemPerCPU=250"),
	}
	const now = " StartTime=now Duration=UNLIMITED "
	return &g.scenario, []string{
		"ReservationName=booked Nodes=n[3-4]" + now + g.one("Users=ann", "Accounts=lab", "Users=ann PartitionName=high"),
		"ReservationName=second Users=ann" + now + []string{
			"Nodes=n4 Flags=OVERLAP", "Nodes=n4 Flags=OVERLAP,FLEX", "Nodes=n4 Flags=MAINT", "Nodes=n4 Flags=OVERLAP PartitionName=high",
			"Nodes=n[3-4] Flags=OVERLAP",
		}[index%5],
	}
}

func TestSeedsHaveEveryPairOfOptions(t *testing.T) {
	requests := generateRequests(pairSeeds)
	for i, a := range commonOptions {
		for _, b := range commonOptions[:i] {
			if !slices.ContainsFunc(requests, func(r request) bool { return r.has(a[0]) && r.has(b[0]) }) {
				t.Errorf("no seed has %s and %s", a[0], b[0])
			}
		}
	}
	if len(commonOptions) != 40 {
		t.Errorf("%d options", len(commonOptions))
	}
}
