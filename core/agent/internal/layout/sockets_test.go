package layout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	socketBlock      = wire.SocketDistribution_SOCKET_DISTRIBUTION_BLOCK
	socketFullCyclic = wire.SocketDistribution_SOCKET_DISTRIBUTION_FULL_CYCLIC
)

// onSockets returns the pool of one node with two threads per core, and so many of the job's CPUs on each socket.
func onSockets(gres core.Gres, cpus ...int) *Pool {
	node := Node{Name: "n0", ThreadsPerCore: 2}
	for socket, count := range cpus {
		node.Sockets = append(node.Sockets, slices.Repeat([]uint32{uint32(socket)}, count)...)
	}
	node.Resources = core.Resources{CPUs: uint32(len(node.Sockets)), Gres: gres}
	return NewPool([]Node{node})
}

func sized(tasks, cpusPerTask uint32) *shape { return &shape{Tasks: tasks, CpusPerTask: cpusPerTask} }

// placeCores places a step on sockets of 4 cores, and lists its cores as SOCKET.CORE.
func placeCores(p *Pool, r *request) string {
	text, parts := place(p, r)
	if parts == nil {
		return text
	}
	var cores []string
	for _, position := range parts[0].CPUs {
		cores = append(cores, fmt.Sprintf("%d.%d", position/8, position%8/2))
	}
	return strings.Join(slices.Compact(cores), " ")
}

// The cores are those that Slurm 24.11.5 logs with DebugFlags=Steps, in an exclusive job.
func TestStepsTakeCoresFromSocketsAsInSlurm(t *testing.T) {
	for _, test := range []struct {
		options   string
		request   *request
		firstBusy bool // another step holds core 0.0
		want      string
	}{
		{options: "-n2 -c2", request: &request{Asked: sized(2, 2)}, want: "0.0 1.0"},
		{options: "-n1 -c4", request: &request{Asked: sized(1, 4)}, want: "0.0 0.1"},
		{options: "-n2 -c4", request: &request{Asked: sized(2, 4)}, want: "0.0 0.1 1.0 1.1"},
		{options: "-n3 -c2", request: &request{Asked: sized(3, 2)}, want: "0.0 0.1 1.0"},
		{options: "-n3 -c4", request: &request{Asked: sized(3, 4)}, want: "0.0 0.1 0.2 0.3 1.0 1.1"},
		{options: "-n2 -c6", request: &request{Asked: sized(2, 6)}, want: "0.0 0.1 0.2 1.0 1.1 1.2"},
		{options: "-n1 -c10", request: &request{Asked: sized(1, 10)}, want: "0.0 0.1 0.2 0.3 1.0"},
		{options: "-n2 -c3", request: &request{Asked: sized(2, 3)}, want: "0.0 0.1 1.0"},
		{options: "-n4 -c3", request: &request{Asked: sized(4, 3)}, want: "0.0 0.1 0.2 0.3 1.0 1.1"},
		{options: "-n2 -c1", request: &request{Asked: sized(2, 1)}, want: "0.0"},
		{options: "-n3 -c1", request: &request{Asked: sized(3, 1)}, want: "0.0 1.0"},
		{options: "-n4 -c1", request: &request{Asked: sized(4, 1)}, want: "0.0 1.0"},
		{options: "-n2 -c2 -m *:block", request: &request{Asked: sized(2, 2), SocketDistribution: socketBlock}, want: "0.0 0.1"},
		{options: "-n1 -c4 -m *:fcyclic", request: &request{Asked: sized(1, 4), SocketDistribution: socketFullCyclic}, want: "0.0 1.0"},
		{options: "-n2 -c2 --threads-per-core=1", request: &request{Asked: sized(2, 2), ThreadsPerCore: 1}, want: "0.0 0.1 1.0 1.1"},
		{options: "-n2 -c1 --ntasks-per-core=1", request: &request{Asked: sized(2, 1), TasksPerCore: 1}, want: "0.0 1.0"},
		{options: "-n1 -c2", request: &request{Asked: sized(1, 2)}, firstBusy: true, want: "0.1"},
		{options: "-n2 -c2", request: &request{Asked: sized(2, 2)}, firstBusy: true, want: "0.1 1.0"},
		{options: "-n2 -c4", request: &request{Asked: sized(2, 4)}, firstBusy: true, want: "0.1 0.2 1.0 1.1"},
		{options: "-n1 -c8", request: &request{Asked: sized(1, 8)}, firstBusy: true, want: "0.1 0.2 0.3 1.0"},
	} {
		p := onSockets("", 8, 8)
		if test.firstBusy {
			place(p, &request{Asked: sized(1, 2)})
		}
		if got := placeCores(p, test.request); got != test.want {
			t.Errorf("%s, first core busy %t: %s, want %s", test.options, test.firstBusy, got, test.want)
		}
	}
}

func TestIdleCPUsComeBeforeTheNextSocket(t *testing.T) {
	p := onSockets("", 8, 8)
	place(p, &request{Asked: sized(1, 8)})
	if got, want := placeCores(p, &request{Asked: sized(2, 2)}), "1.0 1.1"; got != want {
		t.Errorf("beside a step on the first socket: %s, want %s", got, want)
	}
}

func TestStepWithSomeOfTheGPUsStaysPacked(t *testing.T) {
	for gres, want := range map[string]string{"gpu:2": "0.0 0.1", "gpu:4": "0.0 1.0"} {
		asked := &shape{Tasks: 2, CpusPerTask: 2, Gres: &gres}
		if got := placeCores(onSockets("gpu:4", 8, 8), &request{Asked: asked}); got != want {
			t.Errorf("%s of 4: %s, want %s", gres, got, want)
		}
	}
}

func TestStepsOnUnevenSocketsNeverOverlapAndKeepWholeCores(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := onSockets("", random.IntN(9), 1+random.IntN(9), random.IntN(9))
		taken := map[uint32]bool{}
		for range 8 {
			r := &request{
				Asked:              sized(1+random.Uint32N(3), 1+random.Uint32N(3)),
				ThreadsPerCore:     random.Uint32N(2),
				SocketDistribution: wire.SocketDistribution(random.IntN(3)),
			}
			d, err := p.Admit(r)
			if err != nil {
				continue
			}
			for _, part := range (Step{d}).Place() {
				if want := d.cpusFor(part.node, r.GetAsked().GetTasks()); uint64(len(part.CPUs)) != want {
					t.Fatalf("seed %d: %v got CPUs %v, want %d", seed, r, part.CPUs, want)
				}
				for _, cpu := range part.CPUs {
					splitsCore := d.wholeCores && !slices.Contains(part.CPUs, cpu^1)
					if taken[cpu] || splitsCore {
						t.Fatalf("seed %d: %v got CPUs %v beside %v", seed, r, part.CPUs, taken)
					}
					taken[cpu] = true
				}
			}
		}
	}
}
