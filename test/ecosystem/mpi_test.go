package ecosystem

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// mpiSettings are needed only because all nodes share one machine with few CPUs, loopback and the user root.
var mpiSettings = []string{
	"OMPI_ALLOW_RUN_AS_ROOT=1", "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1", "OMPI_MCA_pml=ob1", "OMPI_MCA_btl=self,vader,tcp",
	"OMPI_MCA_btl_tcp_if_include=lo", "OMPI_MCA_oob_tcp_if_include=lo", "OMPI_MCA_opal_if_do_not_resolve=1",
	"OMPI_MCA_hwloc_base_binding_policy=none", "OMPI_MCA_rtc=^hwloc", "OMPI_MCA_mpi_yield_when_idle=1",
	"HYDRA_IFACE=lo", "UCX_NET_DEVICES=lo",
}

// world returns what testdata/world.c prints, sorted, if each rank is on the node that the digit at its place names.
func world(nodes string) string {
	var lines strings.Builder
	for rank, node := range nodes {
		fmt.Fprintf(&lines, "rank %d of %d, sum %d, app 0, node of %d from rank %d\n", rank, len(nodes),
			len(nodes)*(len(nodes)+1)/2, strings.Count(nodes, string(node)), strings.IndexRune(nodes, node))
	}
	return lines.String()
}

// inJob returns a script that runs commands in a job of two nodes with two tasks each.
func inJob(commands string) string {
	return "job -N2 --ntasks-per-node=2 <<'END'\n" + commands + "\nEND"
}

// ranksEnd waits until the four ranks that wrote pid.RANK have gone. It is for use in a job.
const ranksEnd = `
. "$TESTDATA/prelude.sh"
for rank in 0 1 2 3; do pid=$(cat pid.$rank) && eventually test ! -e /proc/$pid && echo -n "$rank "; done; echo ended`

const allEnded = "0 1 2 3 ended\n"

// mpiCase is a script that can use the program $WORLD, its library's $LAUNCHER and its value of --mpi, $TYPE.
type mpiCase struct{ name, script, want string }

var mpiCases = []mpiCase{
	{"launcher", inJob(`$LAUNCHER $WORLD | sort`), world("0011")},
	{"srun", inJob(`srun $WORLD | sort`), world("0011")},
	{"srun outside a job", `srun -N2 --ntasks-per-node=2 $WORLD | sort`, world("0011")},
	{"type", inJob(`srun --mpi=$TYPE $WORLD | sort`), world("0011")},
	{"cyclic", inJob(`srun -m cyclic $WORLD | sort`), world("0101")},
	{"one remote node", inJob(`srun -N1 -n2 -r1 $WORLD | sort`), world("00")},
	{
		"multi-prog",
		inJob(`printf "0 $WORLD\n1-3 $WORLD\n" >programs; srun --multi-prog programs | sort | cut -d, -f1,3`),
		"rank 0 of 4, app 0\nrank 1 of 4, app 1\nrank 2 of 4, app 1\nrank 3 of 4, app 1\n",
	},
	{
		"heterogeneous", `job -n1 : -n2 <<'END'
srun $WORLD : $WORLD | sort | cut -d, -f1-3
srun --het-group=1 $WORLD | sort
END`, "rank 0 of 3, sum 6, app 0\nrank 1 of 3, sum 6, app 1\nrank 2 of 3, sum 6, app 1\n" + world("00"),
	},
	{"abort", inJob(`srun $WORLD abort; echo $?` + ranksEnd), "42\n" + allEnded},
	{"crash", inJob(`srun $WORLD crash; echo $?` + ranksEnd), "137\n" + allEnded},
	{"no finalize", inJob(`srun $WORLD exit; echo $?` + ranksEnd), "1\n" + allEnded},
	{"absent node", inJob(`srun sh -c '[ $SLURM_NODEID = 1 ] || exec $WORLD'; echo $?`), "1\n"},
	{
		"cancel", `id=$(sbatch --parsable -N2 --ntasks-per-node=2 --wrap 'srun $WORLD sleep')
		for rank in 0 1 2 3; do eventually test -s pid.$rank; done; scancel $id; over $id` + ranksEnd, allEnded,
	},
	{
		"one task", `job -n2 <<'END'
srun -n1 $WORLD
srun -n1 python3 -c 'import os, subprocess; [subprocess.run(os.environ["WORLD"]) for _ in range(2)]'
srun -n1 sh -c '$WORLD abort; echo $?'
srun -n1 sh -c '$LAUNCHER $ON_THIS_NODE -n 2 $WORLD | sort'
ROWEL_PMIX_HELPER=/missing srun -n1 $WORLD
END`, strings.Repeat(world("0"), 3) + "42\n" + world("00") + world("0"),
	},
}

func TestOpenMPI(t *testing.T) {
	t.Parallel()
	testMPI(t, "openmpi", "libopenmpi-dev",
		[]string{"LAUNCHER=mpirun.openmpi", "TYPE=pmix", "ON_THIS_NODE=--oversubscribe"},
		mpiCase{"list", `srun --mpi=list 2>&1 | grep -cw pmix`, "1\n"},
		mpiCase{
			"direct modex",
			inJob(`OMPI_MCA_pmix_base_async_modex=1 OMPI_MCA_pmix_base_collect_data=0 srun $WORLD | sort`), world("0011"),
		},
		mpiCase{
			"missing helper", inJob(`export ROWEL_PMIX_HELPER=/missing
			for type in pmix auto; do
				srun --mpi=$type $WORLD 2>errors || grep -om1 "PMIx helper not found" errors
			done
			srun true && echo other programs run`), "PMIx helper not found\nPMIx helper not found\nother programs run\n",
		})
}

func TestMPICH(t *testing.T) {
	t.Parallel()
	testMPI(t, "mpich", "libmpich-dev",
		[]string{"LAUNCHER=mpiexec.mpich", "TYPE=pmi2", "ON_THIS_NODE=-launcher fork"},
		mpiCase{"none", inJob(`SLURM_MPI_TYPE=none srun $WORLD`), strings.Repeat(world("0"), 4)},
		mpiCase{"missing helper", inJob(`ROWEL_PMIX_HELPER=/missing srun $WORLD | sort`), world("0011")})
}

// testMPI runs one case at a time, because MPI ranks spin while they wait.
func testMPI(t *testing.T, library, debianPackage string, variables []string, own ...mpiCase) {
	compiler := testenv.Program(t, "mpicc."+library, debianPackage)
	testenv.Program(t, "python3", "python3")
	start := func(t *testing.T, extra ...string) *cluster {
		c := startCluster(t, defaultSpec, []string{"n0", "n1"}, append(append(extra, mpiSettings...), variables...)...)
		program := filepath.Join(c.dir, "world")
		mustRun(t, compiler, "-o", program, "testdata/world.c")
		c.environment = append(c.environment, "WORLD="+program)
		return c
	}
	c := start(t, "OWN_HOSTNAMES=1")
	for _, test := range append(own, mpiCases...) {
		t.Run(test.name, func(t *testing.T) { c.want(t, test.script, test.want) })
	}
	t.Run("ordinary user", func(t *testing.T) {
		c.want(t, inJob(`srun id -u | uniq; srun $WORLD | sort`), "65534\n"+world("0011"),
			"USER=nobody", "LOGNAME=nobody", "HOME=/nonexistent",
			"setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")
	})
	t.Run("one host name", func(t *testing.T) {
		start(t).want(t, inJob(`srun $WORLD 2>&1 | sort; ls /dev/shm`), world("0011"))
	})
}
