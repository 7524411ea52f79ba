package batch

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// Step is what srun's options ask for within a job.
type Step struct {
	Options        *step.Options // without the job's allocation and the ways to it
	Input          Input
	Environment    []string
	Directory      string
	Prolog, Epilog string // programs to run where srun runs; empty: none
	Broadcast      Broadcast
	Notes          []string
}

// stepOnly lists the options, besides those of stepOptions, that have an effect only if tasks run as a step.
var stepOnly = []string{
	"cpu-bind", "cpu_bind", "mem-bind", "gpu-bind", "tres-bind", "hint", "threads-per-core", "label", "pty",
	"bcast", "compress", "send-libs", "bcast-exclude",
}

// forSteps lists the other options that apply to a step in an existing job.
var forSteps = []string{
	"nodes", "ntasks", "ntasks-per-node", "tasks-per-node", "cpus-per-task", "overcommit", "exclusive", "oversubscribe",
	"mem", "mem-per-cpu", "mem-per-gpu", "gres", "gpus", "gpus-per-node", "gpus-per-task", "tres-per-task", "ntasks-per-gpu",
	"cpus-per-gpu", "ntasks-per-core", "ntasks-per-socket", "extra-node-info", "nodelist", "nodefile", "exclude", "time",
	"job-name", "chdir", "input", "output", "error", "open-mode", "export", "export-file", "propagate", "jobid", "verbose", "quiet",
	"policy-hint",
}

func isStepOption(name string) bool {
	return slices.Contains(stepOnly, name) || slices.ContainsFunc(stepOptions(), func(o Option) bool { return o.Name == name })
}

// launchers are the daemons with which mpirun and mpiexec start the ranks on a node.
var launchers = []string{"orted", "prted", "hydra_pmi_proxy", "hydra_bstrap_proxy"}

// Step returns the step that runs argv in the job which the submitter's environment describes.
func (r *Request) Step(argv []string, by Submitter) (*Step, error) {
	s, err := r.newStep(argv, by)
	if err != nil {
		return nil, err
	}
	if s.Environment, s.Notes, err = r.environment(by); err != nil {
		return nil, err
	}
	repeated := map[string]string{"account": r.spec.Account, "partition": r.spec.Partition, "qos": r.spec.QOS}
	for _, name := range r.given[r.fromVariables:] {
		if slices.Contains(by.Environment, "SLURM_JOB_"+strings.ToUpper(name)+"="+repeated[name]) {
			continue // the job has it
		}
		warned := slices.ContainsFunc(r.warnings, func(text string) bool { return strings.Contains(text, "--"+name+" ") })
		if !warned && !isStepOption(name) && !slices.Contains(forSteps, name) && !isContainerOption(name) {
			s.Notes = append(s.Notes, fmt.Sprintf("--%s applies to a whole job and has no effect on a step within one", name))
		}
	}
	request := s.Options.Request
	if request.Inherited, err = inheritedShape(by.Environment); err != nil {
		return nil, err
	}
	request.Asked, request.Relative = r.shape(), r.steps.relative
	if binding := s.Options.Tasks.Binding; binding.TasksPerGpu == 0 && request.Asked.Gres == nil && r.gpus == "" {
		binding.TasksPerGpu = request.Inherited.GetTasksPerGpu()
	}
	request.Exact, request.TimeLimitSeconds = r.steps.exact || r.spec.Exclusive, uint32(r.spec.TimeLimit/time.Second)
	request.Overlap = r.steps.overlap || slices.Contains(r.given, "oversubscribe")
	request.Whole = r.steps.whole
	if request.Nodes == nil {
		request.Nodes, _ = r.listedNodes() // checked when it was set, like the next
	}
	if r.terms.Exclude != "" {
		request.Exclude, _ = core.ExpandHosts(r.terms.Exclude)
	}
	if request.Relative != nil && len(request.Nodes)+len(request.Exclude) > 0 {
		return nil, fmt.Errorf("--relative cannot be combined with --nodelist or --exclude")
	}
	if tasks := step.ProgramTasks(s.Options.Tasks.GetPrograms()); request.Asked.Tasks == 0 && request.Asked.TasksPerNode == 0 {
		request.Asked.Tasks = tasks
	}
	if r.steps.launcher || slices.Contains(launchers, filepath.Base(argv[0])) {
		request.Overlap, request.Whole, request.Inherited = true, true, nil
		request.ThreadsPerCore, request.TasksPerCore, request.Asked.CpusPerTask = 0, 0, 0
		s.Options.Tasks.Mpi, s.Options.Tasks.Binding = "none", &wire.TaskBinding{CpuBind: "none"}
	}
	return s, nil
}

// JobStep returns the one step of a job that srun is about to submit, and adjusts the request for that job. The caller
// adds the environment, and the job's number of tasks.
func (r *Request) JobStep(argv []string, by Submitter) (*Step, error) {
	if r.steps.relative != nil {
		return nil, fmt.Errorf("--relative needs an existing job: use it in a batch script, under salloc or with --jobid")
	}
	s, err := r.newStep(argv, by)
	if err != nil {
		return nil, err
	}
	request := s.Options.Request
	request.Overlap, request.Whole = true, true
	request.Asked = &wire.StepShape{GresPerTask: string(r.gpusPerTask), CpusPerTask: s.Options.Tasks.GetBinding().GetCpusPerTask()}
	if r.tasks == 0 && r.tasksPerNode == 0 {
		r.tasks = cmp.Or(uint32(len(request.Nodes)), step.ProgramTasks(s.Options.Tasks.GetPrograms()))
	}
	if len(request.Nodes) > 0 { // the arbitrary distribution: each node must hold the fullest one's tasks
		counts, most := map[string]uint32{}, uint32(0)
		for _, node := range request.Nodes[:min(len(request.Nodes), int(cmp.Or(r.tasks, core.MaxTasksPerJob)))] {
			counts[node]++
			most = max(most, counts[node])
		}
		r.terms.NodeList = core.FoldHosts(slices.Collect(maps.Keys(counts)))
		r.nodes, r.mostNodes = uint32(len(counts)), uint32(len(counts))
		r.terms.CPUsPerNode = max(r.terms.CPUsPerNode, most*r.spec.CPUsPerTask)
	}
	r.spec.Output, r.spec.Error = "", "" // they are the step's
	return s, nil
}

// newStep returns what the steps of new and existing jobs have in common.
func (r *Request) newStep(argv []string, by Submitter) (s *Step, err error) {
	settings, binding := &r.steps, r.Binding()
	omits := func(option string) bool { return !slices.Contains(r.given, option) }
	binding.Distribution = settings.distribution.text
	s = &Step{Input: r.TakeInput(), Directory: r.directory(by), Prolog: settings.prolog, Epilog: settings.epilog}
	s.Options = &step.Options{
		Request: &wire.StepRequest{
			Name: wire.ValidText(cmp.Or(r.spec.Name, filepath.Base(argv[0]))), Overcommit: r.terms.Overcommit,
			ThreadsPerCore: binding.GetThreadsPerCore(), TasksPerCore: binding.GetTasksPerCore(),
		},
		Tasks: &wire.TaskOptions{
			Binding: binding, Mpi: settings.mpi, Append: r.terms.Append, Unbuffered: settings.unbuffered,
			Prolog: settings.taskProlog, Epilog: settings.taskEpilog, Interactive: settings.interactive,
		},
		Input: s.Input.File, Output: r.spec.Output, Error: r.spec.Error, Variables: r.stepVariables(by.Environment),
		Immediate: settings.immediate, KillOnBadExit: settings.killOnBadExit, Wait: settings.wait,
		QuitOnInterrupt: settings.quitOnInterrupt, Quiet: r.Quiet, Verbose: settings.verbose, X11: settings.x11,
		QuietInterrupt: settings.quietInterrupt, IgnoredSignals: settings.ignoredSignals, KillOnOOM: settings.killOnOOM,
		Omitted: step.Omitted{
			KillOnBadExit: omits("kill-on-bad-exit"),
			KillOnOOM:     omits("oom-kill-step"),
			Wait:          omits("wait"),
			Append:        omits("open-mode"),
			CPUBind:       omits("hint"), // and only if nothing else implies a binding
		},
	}
	if s.Broadcast = settings.broadcast; s.Broadcast.Destination != "" && settings.multiProg {
		return nil, fmt.Errorf("--bcast and --multi-prog are mutually exclusive: copy the programs with sbcast")
	}
	if settings.multiProg {
		if s.Options.Tasks.Programs, err = parseFile(argv[0], step.ParsePrograms); err != nil {
			return nil, fmt.Errorf("--multi-prog: %w", err)
		}
	}
	return s, r.distribute(s.Options.Request, variableMap(by.Environment))
}

// shape returns the sizes that were given as options.
func (r *Request) shape() *wire.StepShape {
	given := func(names ...string) bool {
		return slices.ContainsFunc(r.given, func(name string) bool { return slices.Contains(names, name) })
	}
	shape := &wire.StepShape{
		TasksPerNode: r.tasksPerNode, TasksPerGpu: r.tasksPerGPU, CpusPerGpu: r.terms.CPUsPerGPU,
		MemoryPerCpuMib: r.spec.MemPerCPU, MemoryPerGpuMib: r.terms.MemPerGPU,
		GresPerStep: string(r.gpus), GresPerTask: string(r.gpusPerTask),
	}
	if given("nodes") {
		shape.MinNodes, shape.MaxNodes = r.nodes, r.mostNodes
	}
	if len(r.nodeCounts) > 0 {
		listed, _ := r.listedNodes() // checked when it was set
		shape.MinNodes = r.smallestNodeCount(uint32(len(listed)))
		shape.MaxNodes = shape.MinNodes
	}
	if given("ntasks") {
		shape.Tasks = r.tasks
	}
	if given("cpus-per-task") || r.spec.CPUsPerTask > 1 {
		shape.CpusPerTask = r.spec.CPUsPerTask
	}
	if given("mem") && shape.MemoryPerCpuMib+shape.MemoryPerGpuMib == 0 {
		shape.MemoryMib = new(r.spec.MemoryMiB)
	}
	if given("gres", "gpus-per-node") {
		perNode := r.spec.Gres
		if perNode.Count("gpu") == 0 {
			perNode = perNode.Plus(r.gpusPerNode)
		}
		shape.Gres = new(string(perNode))
	}
	return shape
}

// stepVariables returns the variables by which tasks learn of the step's options.
func (r *Request) stepVariables(environment []string) (variables []string) {
	set := func(name, value string) {
		variables = append(variables, "SLURM_"+name+"="+value, "ROWEL_"+name+"="+value)
	}
	set("DISTRIBUTION", cmp.Or(r.steps.distribution.text, "block"))
	if perTask := r.shape().GetCpusPerTask(); perTask > 0 {
		set("CPUS_PER_TASK", strconv.Itoa(int(perTask)))
		job, _ := inheritedShape(environment) // Step reports its error
		set("TRES_PER_TASK", notation.TRESPerTask(strconv.Itoa(int(perTask)), cmp.Or(r.gpusPerTask, core.Gres(job.GetGresPerTask()))))
	}
	if r.tasksPerNode > 0 {
		set("NTASKS_PER_NODE", strconv.Itoa(int(r.tasksPerNode)))
	}
	if r.spec.Name != "" {
		set("JOB_NAME", wire.ValidText(r.spec.Name))
	}
	if r.terms.Overcommit {
		set("OVERCOMMIT", "1")
	}
	values := variableMap(environment)
	if hints := hook.Hints(r.terms.Hints); r.step && hints != nil { // a new job has them, as admission rules have left them
		variables = append(variables, hints[:len(hints)-1]...) // the last lists the job's
	}
	for _, name := range []string{"NTASKS", "NPROCS", "NNODES", "TASKS_PER_NODE"} {
		if value, found := values["SLURM_"+name]; found && r.steps.preserveEnv {
			set(name, wire.ValidText(value))
		}
	}
	return variables
}

// FillsNodes reports whether srun leaves the number of tasks to the CPUs of whole nodes: it has --cpus-per-task, and
// nothing from which a number follows.
func (r *Request) FillsNodes() bool {
	return slices.Contains(r.given, "cpus-per-task") && r.tasks+r.tasksPerNode+r.tasksPerGPU == 0 && r.gpusPerTask == "" &&
		r.tasksOfLayout() == 1
}
