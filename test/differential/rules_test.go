package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// A seed of rules is one round in which an administrator edits limits, budgets, partitions and reservations among the
// jobs. Consecutive seeds share a site, and so one start of each system. The site's own rules are on the partition high,
// the QOS fast and part and the account guests. A round edits only the others, and the player undoes its edits.

const seedsPerSite = 10

// generateRules returns the site whose first round is the given seed.
func generateRules(first uint64) *scenario {
	g := &generator{Rand: rand.New(rand.NewPCG(first, 2))}
	g.ownedNodes()
	g.allocations()
	for range seedsPerSite {
		g.Rounds = append(g.Rounds, g.withoutWallUsage((&editor{generator: g, topic: g.IntN(topics)}).round()))
	}
	return &g.scenario
}

// withoutWallUsage begins a round by resetting the usage of GrpWall, if a job may get the whole of that as its time
// limit. Otherwise the real duration of the earlier rounds would decide whether the job starts.
func (g *generator) withoutWallUsage(round []step) []step {
	untimed := func(s step) bool { return s.submits() && valueOf(s.Words, "--time=") == "" }
	if !slices.ContainsFunc(round, untimed) {
		return round
	}
	var resets []step
	limits := strings.ReplaceAll(fmt.Sprint(g.Accounting, round), "user bob", "account lab")
	for _, holder := range []string{"account lab", "account guests", "qos normal", "qos fast", "qos part"} {
		if strings.Contains(limits, holder+" set GrpWall=1") && !g.sets("MaxTime=240 DefaultTime") {
			resets = append(resets, step{"edit", "", "root", strings.Fields("sacctmgr -i modify " + holder + " set RawUsage=0")})
		}
	}
	return append(resets, round...)
}

func (g *generator) ownedNodes() {
	for n := range 3 {
		cpus := 4 << g.IntN(2)
		g.Nodes = append(g.Nodes, fmt.Sprintf("NodeName=n%d Sockets=1 CoresPerSocket=%d ThreadsPerCore=1 RealMemory=16000 Gres=gpu:2", n, cpus))
		g.cpus = append(g.cpus, cpus)
	}
	g.set(strings.Fields("Licenses=lic:3 DefMemPerCPU=500 PriorityType=priority/multifactor PriorityDecayHalfLife=0 "+
		"PriorityUsageResetPeriod=NONE EnforcePartLimits=ANY AccountingStorageEnforce=associations,limits,qos,safe "+
		"AccountingStorageTRES=gres/gpu,license/lic"),
		g.maybe(100, "SelectTypeParameters=CR_CPU_Memory", "SelectTypeParameters=CR_Core_Memory"), g.maybe(30, "PriorityFlags=MAX_TRES"))
	if preempts := g.maybe(45, "PreemptType=preempt/partition_prio", "PreemptType=preempt/partition_prio", "PreemptType=preempt/qos"); preempts != nil {
		g.set(preempts, g.maybe(100, "PreemptMode=CANCEL", "PreemptMode=REQUEUE"))
	}
	const weights = "TRESBillingWeights=CPU=1,GRES/gpu=4"
	main := slices.Concat([]string{"PartitionName=main Nodes=ALL Default=YES MaxTime=240"},
		g.maybe(50, "DefaultTime=60", "DefaultTime=120"), g.maybe(50, weights))
	high := slices.Concat([]string{"PartitionName=high Nodes=n[0-1]", g.one("MaxTime=120", "MaxTime=120 DefaultTime=60", "MaxTime=180")},
		g.maybe(80, "PriorityTier=2"), g.maybe(40, "QOS=part"), g.maybe(40, "AllowAccounts=lab", "AllowGroups=ann,cy"),
		g.maybe(20, "MaxCPUsPerNode=3"), g.maybe(20, "Hidden=YES"), g.maybe(25, "MaxNodes=1", "MaxNodes=1", "MaxNodes=1", "MinNodes=2", "ReqResv=YES"),
		g.maybe(40, weights, "TRESBillingWeights=CPU=2"), g.maybe(25, "DefMemPerCPU=250"))
	g.set([]string{strings.Join(main, " "), strings.Join(high, " ")})
}

func (g *generator) allocations() {
	if waits := g.maybe(70, "normal,fast,part", "normal,fast,part", "normal,part"); waits != nil {
		g.Accounting = append(g.Accounting, "modify qos "+waits[0]+" set Flags-=DenyOnLimit")
	}
	for _, holder := range []string{"qos fast", "qos part", "account guests"} {
		if kind := g.IntN(5); kind < 2 {
			g.Accounting = append(g.Accounting, "modify "+holder+" set "+g.limit(holder))
		} else if kind < 3 {
			g.Accounting = append(g.Accounting, "modify "+holder+" set "+g.budget())
		}
	}
	if g.IntN(3) == 0 {
		g.Accounting = append(g.Accounting, "modify qos fast set "+g.qosFlag())
	}
	if g.sets("preempt/qos") {
		g.Accounting = append(g.Accounting, "modify qos fast set Preempt=normal")
	}
}

// minutes returns a limit on a TRES times minutes. Time limits are whole hours, and the remainder keeps the seconds for
// which jobs really run from deciding anything.
func (g *generator) minutes(remainder int) string {
	if g.IntN(2) == 0 {
		return fmt.Sprint(g.one("cpu=", "cpu=", "billing="), 60*(2+g.IntN(6))+remainder)
	}
	return fmt.Sprint(g.one("gres/gpu=", "node=", "license/lic="), 60*(1+g.IntN(2))+remainder)
}

func (g *generator) limit(holder string) string {
	amount := g.one("billing=4", "billing=7", "billing=10", "license/lic=1", "license/lic=2", "cpu=5", "gres/gpu=0", "gres/gpu=1")
	all := []string{
		"GrpTRESRunMins=" + g.minutes(10), "GrpTRESRunMins=" + g.minutes(10), "MaxTRESMins=" + g.minutes(10),
		"MaxTRESPerNode=" + g.one("cpu=2", "cpu=3", "gres/gpu=1", "mem=1500"), "GrpTRES=" + amount, "MaxTRES=" + amount,
		g.one("MaxJobs=0", "MaxJobs=1", "GrpJobs=0", "GrpJobs=1"), g.one("MaxWall=90", "GrpJobsAccrue=1"),
	}
	if strings.HasPrefix(holder, "qos") {
		all = append(all, g.one("MaxTRESPU="+amount, "MaxTRESPA="+amount, "MaxJobsAccruePU=1"))
	}
	return g.one(all...)
}

func (g *generator) budget() string {
	return g.one("GrpTRESMins="+g.minutes(50), "GrpTRESMins="+g.minutes(50), "GrpTRESMins="+g.minutes(50), "GrpTRESMins=cpu=0",
		g.one("GrpWall=110", "GrpWall=170"))
}

func (g *generator) qosFlag() string {
	return "Flags+=" + g.one("PartitionTimeLimit", "PartitionTimeLimit", "PartitionMaxNodes", "PartitionMinNodes", "RequiresReservation", "OverPartQOS")
}

// Most edits of a round have one topic.
const (
	limitEdits = iota
	budgetEdits
	reservationEdits
	partitionEdits
	topics
)

// editor writes one round.
type editor struct {
	*generator
	topic         int
	edits, queued []step
	reservations  []string
}

func (e *editor) round() (steps []step) {
	if e.topic == partitionEdits && e.IntN(2) == 0 { // limits are the larger subject
		e.topic = limitEdits
	}
	if e.IntN(4) > 0 {
		steps = append(steps, e.edit())
	}
	for len(steps) < 9 {
		switch kind := e.IntN(20); {
		case len(e.queued) < 2 || kind < 5:
			e.queued = append(e.queued, e.job("submit"))
			steps = append(steps, e.queued[len(e.queued)-1])
		case kind < 9 || len(e.edits) == 0:
			steps = append(steps, e.edit())
		case kind < 13:
			steps = append(steps, e.job("probe"))
		case kind < 14 && e.topic == partitionEdits:
			steps = append(steps, step{"list", "", e.one("ann", "bob", "cy"), nil})
		default:
			steps = append(steps, e.changeJob())
		}
	}
	return steps
}

func (e *editor) job(verb string) step {
	e.jobs++
	n := e.IntN(len(e.cpus))
	size := fmt.Sprintf("--nodelist=n%d --nodes=1 --ntasks=%d", n, 1+e.IntN(e.cpus[n]*3/4))
	if verb == "probe" && e.IntN(3) == 0 {
		size = e.one("--nodelist=n[0-1] --nodes=2 --ntasks-per-node=2", "--nodes=2 --ntasks-per-node=3", "--nodes=1 --ntasks=3")
	}
	user := e.one("ann", "ann", "bob", "bob", "bob", "cy")
	words := slices.Concat(strings.Fields(size), e.maybe(20+e.bias("gpu"), "--gres=gpu:1", "--gres=gpu:1", "--gres=gpu:2"),
		e.maybe(15+e.bias("lic"), "--licenses=lic:1", "--licenses=lic:1", "--licenses=lic:2"), e.maybe(15, "--qos=fast"))
	partition := e.maybe(45, "--partition=high", "--partition=high,main", "--partition=main,high")
	if n == 2 && e.IntN(4) > 0 || !e.mayList(user) && e.IntN(3) > 0 {
		partition = nil
	} else if !e.mayList(user) {
		partition = []string{"--partition=high"}
	}
	timed := 80
	if strings.Contains(fmt.Sprint(partition), ",") && e.sets("DefaultTime") {
		timed = 100 // Slurm gives a list the DefaultTime of one partition, in all of them
	}
	limit := e.maybe(timed, "--time=60", "--time=60", "--time=60", "--time=60", "--time=120", "--time=120", "--time=180")
	if e.IntN(100) < 2+e.bias("PartitionTimeLimit") {
		limit = []string{"--time=300"}
	}
	words = slices.Concat(words, partition, limit)
	if len(e.reservations) > 0 {
		words = append(words, e.maybe(40, "--reservation="+e.one(e.reservations...))...)
	}
	return step{verb, fmt.Sprint("j", e.jobs), user, words}
}

// bias returns the percentage of jobs that ask for something because an edit in force names it.
func (e *editor) bias(word string) int {
	if strings.Contains(fmt.Sprint(e.edits), word) {
		return 50
	}
	return 0
}

// mayList reports whether AllowGroups lets a user into both partitions. Otherwise Slurm 22.05 refuses the whole list.
func (e *editor) mayList(user string) bool {
	return e.bias("AllowGroups") == 0 && (user != "bob" || !e.sets("AllowGroups"))
}

func (e *editor) changeJob() step {
	job := e.queued[e.IntN(len(e.queued))]
	s := step{Verb: e.one("cancel", "exit", "exit", "update", "update", "update"), Job: job.Job, User: job.User}
	switch {
	case s.Verb == "exit":
		s.Words = []string{"0"}
	case s.Verb == "update" && len(e.reservations) > 0 && e.IntN(2) == 0:
		s.Words = []string{"ReservationName=" + e.one(e.reservations...)}
	case s.Verb == "update" && e.IntN(2) == 0:
		s.User, s.Words = "root", []string{e.one("TimeLimit=60", "TimeLimit=120")}
	case s.Verb == "update":
		s.Words = []string{e.one("Partition=main,high", "Partition=main", "QOS=fast", "TimeLimit=60")}
		if !e.mayList(s.User) {
			s.Words[0] = strings.TrimSuffix(s.Words[0], ",high")
		}
	}
	return s
}

// edit returns an administrator's command, which may undo an earlier one.
func (e *editor) edit() step {
	if len(e.edits) > 0 && len(e.queued) > 2 && e.IntN(2) == 0 {
		at := e.IntN(len(e.edits))
		if undone, ok := e.edits[at].undo(); ok {
			e.edits = slices.Delete(e.edits, at, at+1)
			return undone
		}
	}
	topic := e.topic
	if e.IntN(6) == 0 {
		topic = e.IntN(topics)
	}
	var command string
	switch holder := e.one("qos normal", "qos normal", "account lab", "account lab", "user bob"); {
	case topic == limitEdits:
		command = "sacctmgr -i modify " + holder + " set " + e.limit(holder)
	case topic == budgetEdits && len(e.edits) > 0 && e.IntN(6) == 0:
		command = "sacctmgr -i modify " + e.one("qos normal", "account lab") + " set RawUsage=0"
	case topic == budgetEdits:
		command = "sacctmgr -i modify " + holder + " set " + e.budget()
	case topic == reservationEdits:
		command = "scontrol " + e.reservation()
	case e.IntN(3) == 0:
		command = "sacctmgr -i modify qos normal set " + e.qosFlag()
	default:
		command = "scontrol update PartitionName=main " +
			e.one("AllowGroups=ann,cy", "AllowGroups=bob", "MaxCPUsPerNode=2", "MaxCPUsPerNode=4", "Hidden=YES", "ReqResv=YES", "MaxTime=120")
	}
	e.edits = append(e.edits, step{"edit", "", "root", strings.Fields(command)})
	return e.edits[len(e.edits)-1]
}

func (e *editor) reservation() string {
	if len(e.reservations) > 0 && e.IntN(3) == 0 {
		return "update ReservationName=" + e.one(e.reservations...) + " " +
			e.one("Flags+=MAGNETIC", "Flags+=FLEX", "Duration=900", "StartTime=now Duration=600")
	}
	name, node := fmt.Sprint("r", len(e.Rounds), "-", len(e.reservations)), fmt.Sprint("Nodes=n", e.IntN(len(e.cpus)))
	e.reservations = append(e.reservations, name)
	words := []string{"create reservation ReservationName=" + name, e.one("StartTime=now", "StartTime=now", "StartTime=now+90minutes"), "Duration=600"}
	flags := slices.Concat(e.maybe(20, "FLEX"), e.maybe(25, "MAGNETIC"))
	holders := e.one("Users=ann", "Users=ann,bob", "Accounts=lab", "Groups=bob")
	switch e.IntN(8) {
	case 0:
		words, flags = append(words, "Users=root", e.one("Nodes=ALL", node)), []string{"MAINT", "IGNORE_JOBS"}
	case 1:
		words, flags = append(words, holders, e.one("Licenses=lic:1", "Licenses=lic:2")), append(flags, "ANY_NODES")
	case 2, 3:
		words = append(words, holders, node, e.one("CoreCnt=2", "CoreCnt=3"))
	default:
		words = slices.Concat(words, []string{holders, node}, e.maybe(15, "Licenses=lic:1"))
		flags = slices.Concat(flags, e.maybe(25, "OVERLAP"), e.maybe(40, "IGNORE_JOBS"))
	}
	if len(flags) > 0 {
		words = append(words, "Flags="+strings.Join(flags, ","))
	}
	return strings.Join(words, " ")
}

// undo returns the command that restores what an edit has changed, if there is one.
func (s step) undo() (step, bool) {
	if s.Verb != "edit" {
		return s, false
	}
	last := len(s.Words) - 1
	key, value, _ := strings.Cut(s.Words[last], "=")
	unset := "-1"
	switch tres, _, found := strings.Cut(value, "="); {
	case s.Words[1] == "create":
		return step{s.Verb, "", s.User, []string{"scontrol", "delete", s.Words[3]}}, true
	case valueOf(s.Words, "ReservationName=") != "" || key == "RawUsage" || key == "Flags-":
		return s, false
	case s.Words[0] == "scontrol":
		unset = map[string]string{"AllowGroups": "ALL", "MaxCPUsPerNode": "UNLIMITED", "Hidden": "NO", "ReqResv": "NO", "MaxTime": "240"}[key]
	case key == "Flags+":
		key, unset = "Flags-", value
	case found:
		unset = tres + "=-1"
	}
	changes := key+"="+unset != s.Words[last]
	s.Words = append(slices.Clone(s.Words[:last]), key+"="+unset)
	return s, changes
}
