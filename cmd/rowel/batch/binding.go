package batch

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/wire"
)

// binding holds the options that place tasks within a node. Those that also shape the job are in Terms.Layout.
type binding struct {
	cpu, memory, gpu, hint string
	impliedCPU             string // by --extra-node-info
	threads, tasksPerCore  uint32
	gpusPerSocket          core.Gres
	environment            []string // of srun inside a job
}

// bindingOptions place a job and its tasks on the sockets, cores, memory and GPUs of a node.
func bindingOptions() []Option {
	setCPU := func(r *Request, v string) error { r.binding.cpu = v; return bind.ValidateCPU(v) }
	return []Option{
		{
			Name: "hint", Value: "HINT", Variable: "SBATCH_HINT", set: (*Request).setThreadHint,
			Usage: "nomultithread, compute_bound, memory_bound: one thread per core; multithread: all threads",
		},
		{
			Name: "threads-per-core", Value: "N", Variable: "SBATCH_THREADS_PER_CORE",
			Usage: "allocate whole cores and use N threads of each",
			set:   func(r *Request, v string) error { return setCount(&r.binding.threads, v, core.MaxThreadsPerCore) },
		},
		{
			Name: "ntasks-per-core", Value: "N", Usage: "maximum tasks per core; 1 allocates whole cores",
			set: func(r *Request, v string) error { return setCount(&r.binding.tasksPerCore, v, core.MaxTasksPerJob) },
		},
		{
			Name: "ntasks-per-socket", Value: "N", Usage: "maximum tasks per socket, as far as the free CPUs allow",
			set: func(r *Request, v string) error {
				return setCount(&r.terms.Layout.TasksPerSocket, v, core.MaxTasksPerJob)
			},
		},
		{
			Name: "sockets-per-node", Value: "N", Usage: "use nodes with at least N sockets, and spread over them",
			set: func(r *Request, v string) error { return setMinimum(&r.terms.Layout.Sockets, v) },
		},
		{
			Name: "cores-per-socket", Value: "N", Usage: "use nodes with at least N cores per socket",
			set: func(r *Request, v string) error { return setMinimum(&r.terms.Layout.CoresPerSocket, v) },
		},
		{
			Name: "extra-node-info", Short: "B", Value: "S[:C[:T]]", set: (*Request).setNodeShape,
			Usage: "set --sockets-per-node, --cores-per-socket and --threads-per-core at once; * means any",
		},
		{
			Name: "gpus-per-socket", Value: "[TYPE:]N", Variable: "SBATCH_GPUS_PER_SOCKET",
			Usage: "GPUs per socket of --sockets-per-node",
			set:   func(r *Request, v string) error { return setGres(&r.binding.gpusPerSocket, "gpu:", v) },
		},
		{
			Name: "cpu-bind", Value: "[verbose,]TYPE", Variable: "SBATCH_CPU_BIND", set: setCPU,
			Usage: "bind tasks to CPUs: none, threads, cores, sockets, ldoms, rank, map_cpu:LIST, mask_cpu:LIST (default: automatic)",
		},
		{Name: "cpu_bind", Value: "[verbose,]TYPE", Usage: "older spelling of --cpu-bind (default: automatic)", set: setCPU},
		{
			Name: "mem-bind", Value: "[verbose,]TYPE", Variable: "SBATCH_MEM_BIND",
			Usage: "bind tasks to NUMA memory: none, local, rank, map_mem:LIST, mask_mem:LIST",
			set:   func(r *Request, v string) error { r.binding.memory = v; return bind.ValidateMemory(v) },
		},
		{
			Name: "gpu-bind", Value: "[verbose,]TYPE", Variable: "SBATCH_GPU_BIND", set: (*Request).setGPUBinding,
			Usage: "bind tasks to GPUs: none, closest, single:N, per_task:N, map_gpu:LIST, mask_gpu:LIST",
		},
		{
			Name: "tres-bind", Value: "gres/gpu:TYPE", Variable: "SBATCH_TRES_BIND", set: (*Request).setTRESBinding,
			Usage: "the same as --gpu-bind=TYPE",
		},
		{
			Name: "gres-flags", Value: "FLAG", Variable: "SBATCH_GRES_FLAGS", set: (*Request).setGresFlags,
			Usage: "enforce-binding prefers CPUs near the job's GPUs, disable-binding does not (default: enforce-binding)",
		},
	}
}

// withoutOverriddenHint drops a --hint beside an option that places the tasks itself. Slurm does not even check its value.
func withoutOverriddenHint(settings []Setting) []Setting {
	if !slices.ContainsFunc(settings, overridesHint) {
		return settings
	}
	return slices.DeleteFunc(slices.Clone(settings), func(s Setting) bool { return s.Option.Name == "hint" })
}

func overridesHint(s Setting) bool {
	switch s.Option.Name {
	case "ntasks-per-core", "threads-per-core", "extra-node-info":
		return true
	case "cpu-bind", "cpu_bind":
		return !slices.Contains([]string{"", "v", "verbose", "q", "quiet"}, strings.ToLower(s.Value))
	}
	return false
}

func (r *Request) setThreadHint(text string) error {
	if !slices.Contains([]string{"nomultithread", "multithread", "compute_bound", "memory_bound"}, text) {
		return fmt.Errorf("invalid hint %.80q: use nomultithread, multithread, compute_bound or memory_bound", text)
	}
	r.binding.hint, r.binding.threads = text, 0
	return nil
}

// setMinimum reads a count, "*" for any, or a range, of which the lower end counts.
func setMinimum(to *uint32, text string) error {
	if text == "*" {
		*to = 0
		return nil
	}
	least, most, isRange := strings.Cut(text, "-")
	if isRange {
		if err := setCount(to, most, core.MaxCPUsPerTask); err != nil {
			return err
		}
	}
	return setCount(to, least, core.MaxCPUsPerTask)
}

func (r *Request) setNodeShape(text string) error {
	levels := []*uint32{&r.terms.Layout.Sockets, &r.terms.Layout.CoresPerSocket, &r.binding.threads}
	for i, count := range strings.SplitN(text, ":", len(levels)) {
		if err := setMinimum(levels[i], count); err != nil {
			return err
		}
		r.binding.impliedCPU = []string{"sockets", "cores", "threads"}[i]
	}
	return nil
}

func (r *Request) setGPUBinding(text string) error {
	r.binding.gpu = text
	return bind.ValidateGPU(text)
}

func (r *Request) setTRESBinding(text string) error {
	value, isGPU := strings.CutPrefix(strings.TrimPrefix(text, "gres/"), "gpu:")
	if !isGPU {
		return fmt.Errorf("invalid binding %.80q: only GPUs can be bound, as in gres/gpu:closest", text)
	}
	return r.setGPUBinding(strings.NewReplacer("map:", "map_gpu:", "mask:", "mask_gpu:").Replace(value))
}

func (r *Request) setGresFlags(text string) error {
	for flag := range strings.SplitSeq(text, ",") {
		switch flag {
		case "enforce-binding", "disable-binding":
			r.terms.Layout.IgnoreGPUs = flag == "disable-binding"
		case "allow-task-sharing": // tasks are never isolated from the other GPUs of their job
		default:
			return fmt.Errorf("invalid flag %.80q: use enforce-binding, disable-binding or allow-task-sharing", flag)
		}
	}
	return nil
}

// threadsPerCore returns how many threads of each core the tasks use; 0: CPUs are single threads.
func (b *binding) threadsPerCore() uint32 {
	if b.threads == 0 && b.hint != "multithread" && (b.hint != "" || b.tasksPerCore == 1) {
		return 1
	}
	return b.threads
}

// Binding returns how the tasks of a step are to be bound. The caller adds the distribution.
func (r *Request) Binding() *wire.TaskBinding {
	b := &r.binding
	binding := &wire.TaskBinding{
		CpuBind: cmp.Or(b.cpu, b.impliedCPU), MemBind: b.memory, GpuBind: b.gpu, Hint: b.hint,
		ThreadsPerCore: b.threadsPerCore(), TasksPerCore: b.tasksPerCore, TasksPerSocket: r.terms.Layout.TasksPerSocket,
		GpusPerTask: r.gpusPerTask.Count("gpu"), TasksPerGpu: r.tasksPerGPU,
	}
	if r.spec.CPUsPerTask > 1 || slices.Contains(r.given, "cpus-per-task") {
		binding.CpusPerTask = r.spec.CPUsPerTask
	}
	if b.cpu == bind.InheritedCPUBinding(b.environment) {
		binding.CpuBind = b.impliedCPU
	}
	return binding
}

// tasksOfLayout returns how many tasks on each node follow from the sockets, cores and threads that were named.
func (r *Request) tasksOfLayout() uint32 {
	layout := r.terms.Layout
	perSocket := uint64(layout.TasksPerSocket)
	if perSocket == 0 || layout.Sockets == 0 { // by itself, --ntasks-per-socket is only a maximum
		perSocket = uint64(max(1, layout.CoresPerSocket)) * uint64(max(1, r.binding.threads))
		perSocket = max(1, perSocket/uint64(r.spec.CPUsPerTask))
	}
	return uint32(min(uint64(max(1, layout.Sockets))*perSocket, core.MaxTasksPerJob))
}

// tasksOfShape returns the task count that a count of nodes implies together with sockets, cores or threads, or 0.
func (r *Request) tasksOfShape() uint32 {
	layout := r.terms.Layout
	shaped := layout.Sockets > 0 || layout.CoresPerSocket > 0 || r.binding.inheritedThreads() > 0
	if !shaped || r.tasksPerNode > 0 {
		return 0
	}
	listed, _ := r.listedNodes() // checked when it was set
	nodes := cmp.Or(r.nodes, uint32(len(listed)))
	return uint32(min(uint64(nodes)*uint64(r.tasksOfLayout()), core.MaxTasksPerJob))
}

// variables returns the options that a job's steps inherit.
func (b *binding) variables(layout core.CPULayout) map[string]string {
	count := func(n uint32) string { return strings.TrimLeft(strconv.FormatUint(uint64(n), 10), "0") }
	variables := map[string]string{}
	for name, value := range map[string]string{
		"CPU_BIND": b.cpu, "MEM_BIND": b.memory, "GPU_BIND": b.gpu, "HINT": b.hint,
		"THREADS_PER_CORE": count(b.inheritedThreads()), "NTASKS_PER_CORE": count(b.tasksPerCore),
		"NTASKS_PER_SOCKET": count(layout.TasksPerSocket),
		"GPUS_PER_SOCKET":   strings.ReplaceAll(string(b.gpusPerSocket), "gpu:", ""),
	} {
		if value != "" {
			variables["SLURM_"+name], variables["ROWEL_"+name] = value, value
		}
	}
	return variables
}

// inheritedThreads is SLURM_THREADS_PER_CORE, which Slurm also sets for the hints.
func (b *binding) inheritedThreads() uint32 {
	if b.hint == "" {
		return b.threads
	}
	return b.threadsPerCore()
}
