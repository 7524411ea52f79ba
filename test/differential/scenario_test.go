package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// scenario is a site and the commands to play on it.
type scenario struct {
	Nodes       []string // lines of slurm.conf
	Settings    []string // its other lines
	Accounting  []string // arguments of sacctmgr
	Reservation string   // the node that is reserved for ann, if any
	Rounds      [][]step // each begins with an empty queue
}

// step is one command. Both systems choose among equal nodes as they like, so only a job that names its nodes stays in
// the queue. Any other is a probe, which is cancelled once its outcome is noted.
type step struct {
	Verb  string // submit, probe, cancel, exit, hold, release or update; edit or list, which have no job
	Job   string
	User  string   `json:",omitempty"`
	Words []string `json:",omitempty"` // options, an exit code, changes or a command
}

func (s step) String() string {
	return strings.Join(slices.Concat([]string{s.Verb, s.Job, s.User}, s.Words), " ")
}

func (s step) submits() bool { return s.Verb == "submit" || s.Verb == "probe" }

func (s *scenario) String() string {
	lines := slices.Concat(s.Nodes, s.Settings, s.Accounting)
	if s.Reservation != "" {
		lines = append(lines, "reservation of "+s.Reservation+" for ann")
	}
	for _, step := range slices.Concat(s.Rounds...) {
		lines = append(lines, step.String())
	}
	return strings.Join(lines, "\n")
}

type generator struct {
	*rand.Rand
	scenario
	cpus, gpus []int // by node
	jobs       int
}

func generate(seed uint64) *scenario {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 1))}
	g.hardware()
	g.partitions()
	g.accounting()
	for range 3 {
		g.Rounds = append(g.Rounds, g.round())
	}
	g.Rounds = append(g.Rounds, g.heterogeneousRound())
	return &g.scenario
}

func (g *generator) one(of ...string) string { return of[g.IntN(len(of))] }

// maybe returns one of the words with the given probability in percent.
func (g *generator) maybe(percent int, of ...string) []string {
	if g.IntN(100) >= percent {
		return nil
	}
	return strings.Fields(g.one(of...))
}

func (g *generator) set(lines ...[]string) {
	g.Settings = append(g.Settings, slices.Concat(lines...)...)
}

func (g *generator) hardware() {
	selection, threads := g.one("CR_CPU_Memory", "CR_CPU_Memory", "CR_Core_Memory", "CR_Core_Memory", "CR_Core"), 1
	if selection != "CR_CPU_Memory" {
		threads += g.IntN(2)
	}
	g.set([]string{"SelectTypeParameters=" + selection, "Licenses=lic:2"})
	for n := range 3 {
		cpus, gpus := 4<<g.IntN(2), 2*g.IntN(3)
		line := fmt.Sprintf("NodeName=n%d Sockets=1 CoresPerSocket=%d ThreadsPerCore=%d RealMemory=%d Features=%s",
			n, cpus/threads, threads, 8000<<g.IntN(2), g.one("old", "new"))
		if gpus > 0 {
			line += fmt.Sprintf(" Gres=gpu:%d", gpus)
		}
		g.Nodes, g.cpus, g.gpus = append(g.Nodes, line), append(g.cpus, cpus), append(g.gpus, gpus)
	}
	g.set(g.maybe(85, "DefMemPerCPU=500", "DefMemPerCPU=1000", "DefMemPerNode=2000", "DefMemPerCPU=500 MaxMemPerCPU=2000"),
		g.maybe(15, "DefCpuPerGPU=2", "DefMemPerGPU=1500"))
	if g.IntN(5) == 0 {
		g.Reservation = "n2"
	}
}

func (g *generator) partitions() {
	g.set(g.maybe(50, "PreemptType=preempt/partition_prio", "PreemptType=preempt/qos"))
	if strings.HasPrefix(g.Settings[len(g.Settings)-1], "PreemptType") {
		g.set(g.maybe(100, "PreemptMode=CANCEL", "PreemptMode=REQUEUE"))
	}
	main := slices.Concat([]string{"PartitionName=main Nodes=ALL Default=YES"},
		g.maybe(70, "MaxTime=240", "MaxTime=240 DefaultTime=60"), g.maybe(15, "OverSubscribe=FORCE:2", "OverSubscribe=YES:2"))
	high := slices.Concat([]string{"PartitionName=high", g.one("Nodes=ALL", "Nodes=ALL", "Nodes=n[0-1]")},
		g.maybe(70, "PriorityTier=2"), g.maybe(30, "MaxTime=100"), g.maybe(20, "MaxNodes=1", "MaxNodes=2"),
		g.maybe(20, "QOS=part"), g.maybe(20, "AllowAccounts=lab", "DenyQos=fast"), g.maybe(15, "OverSubscribe=EXCLUSIVE"),
		g.maybe(20, "DefMemPerCPU=250"), g.maybe(20, "TRESBillingWeights=CPU=2,GRES/gpu=8"))
	g.set([]string{strings.Join(main, " "), strings.Join(high, " ")})
}

func (g *generator) accounting() {
	tres := []string{"cpu=6", "cpu=10", "node=1", "node=2", "gres/gpu=2", "gres/gpu=3", "mem=9000"}
	limit := func(what string, keys ...string) {
		if g.IntN(3) > 0 {
			return
		}
		key, value := g.one(keys...), fmt.Sprint(2+g.IntN(2))
		if strings.Contains(key, "TRES") {
			value = g.one(tres...)
		} else if key == "MaxWall" {
			value = "90"
		}
		g.Accounting = append(g.Accounting, fmt.Sprintf("modify %s set %s=%s", what, key, value))
	}
	for _, qos := range []string{"normal", "fast", "part"} {
		limit("qos "+qos, "GrpTRES", "MaxTRESPerUser", "MaxTRESPerJob", "MaxJobsPerUser", "MaxSubmitJobsPerUser", "MaxWall")
	}
	limit("account lab", "GrpTRES", "GrpJobs", "MaxTRESPerJob", "MaxWall")
	limit("user bob", "GrpTRES", "MaxJobs", "MaxSubmitJobs")
	if slices.Contains(g.Settings, "PreemptType=preempt/qos") {
		g.Accounting = append(g.Accounting, "modify qos fast set Preempt=normal")
	}
}

func (g *generator) round() (steps []step) {
	var queued []step
	for len(steps) < 6 {
		switch kind := g.IntN(10); {
		case len(steps) < 2 || kind < 2:
			queued = append(queued, g.submission("submit", g.pinned()))
			steps = append(steps, queued[len(queued)-1])
		case kind < 8:
			steps = append(steps, g.submission("probe", g.free()))
		default:
			job := queued[g.IntN(len(queued))]
			s := step{Verb: g.one("cancel", "exit", "exit", "hold", "release", "update"), Job: job.Job, User: job.User}
			if s.Verb == "exit" {
				s.Words = []string{g.one("0", "3")}
			} else if s.Verb == "update" {
				s.Words = []string{g.one("TimeLimit=30", "TimeLimit=500", "Partition=high", "QOS=fast")}
			}
			steps = append(steps, s)
		}
	}
	return steps
}

func (g *generator) submission(verb string, size []string) step {
	g.jobs++
	if g.sets("OverSubscribe=YES") {
		size = append(size, g.maybe(70, "--oversubscribe")...)
	}
	s := step{verb, fmt.Sprint("j", g.jobs), g.one("ann", "bob", "cy"), slices.Concat(size,
		g.maybe(45, "--mem=3000", "--mem=10000", "--mem-per-cpu=700", "--mem-per-cpu=3000", "--mem=1000", "--mem=0"),
		g.maybe(70, "--time=60", "--time=60", "--time=60", "--time=120"), g.maybe(30, "--partition=high"),
		g.maybe(25, "--qos=fast"), g.maybe(12, "--licenses=lic:1", "--licenses=lic:2"), g.maybe(8, "--exclusive"))}
	if slices.Contains(s.Words, "--exclusive") { // Slurm refuses the pair
		s.Words = slices.DeleteFunc(s.Words, func(word string) bool { return word == "--oversubscribe" })
	}
	return s
}

func (g *generator) pinned() []string {
	n := g.IntN(len(g.cpus))
	words := []string{fmt.Sprint("--nodelist=n", n), "--nodes=1", fmt.Sprint("--ntasks=", 1+g.IntN(g.cpus[n]))}
	if g.gpus[n] > 0 && g.IntN(3) == 0 {
		words = append(words, fmt.Sprint("--gres=gpu:", 1+g.IntN(g.gpus[n])))
	}
	return append(words, g.maybe(5, "--hold")...)
}

func (g *generator) free() []string {
	tasks := fmt.Sprint("--ntasks=", 2+g.IntN(11))
	words := strings.Fields(g.one(tasks, tasks, tasks, tasks+" --nodes=2", "--nodes=2", "--nodes=2 --ntasks-per-node=2",
		"--cpus-per-task=3", "--ntasks=3 --cpus-per-task=2", "--gpus=3", "--nodes=2 --gpus=3", "--gres=gpu:1",
		"--ntasks=2 --gpus-per-task=1", "--gres=gpu:2 --cpus-per-gpu=2"))
	words = append(words, g.maybe(15, "--constraint=new", "--constraint=[old|new]", "--exclude=n0")...)
	if g.Reservation != "" {
		words = append(words, g.maybe(25, "--reservation=booked")...)
	}
	return words
}
