package ecosystem

import (
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// importedPyxis is what "rowel import slurm" writes for a default pyxis, with a private data_dir.
const importedPyxis = `containers {
  remap_root  = false
  writable    = false
  root_home   = true
  drop_locale = true
  scope       = "global"
  data_dir    = "/run/containers"
}`

var containerCases = []struct{ name, script, want string }{
	{"Open MPI as a remapped root", `anns_job -N2 --ntasks-per-node=2 <<'END'
srun --mpi=pmix --container-image $IMAGE --container-name mpi --container-remap-root sh -c 'id -u; /opt/world' | sort -u
srun --mpi=pmix --container-name mpi --container-remap-root /opt/world | sort
srun --ntasks-per-node=1 -n2 rowel image remove --container mpi >&2
END`, "0\n" + world("0011") + world("0011")},

	{"another user cannot join MPI", `anns_job <<'END' &
srun --mpi=pmix --container-image $IMAGE --container-remap-root --container-mounts $PWD:/w --container-workdir /w \
	sh -c 'env | grep -E "^(PMIX|SLURM)_" >new; mv new variables; until [ -e tried ]; do sleep 0.1; done; /opt/world'
END
appears variables; mapfile -t variables <variables
for security in native none; do
	as bob "${variables[@]}" PMIX_MCA_psec=$security unshare --map-root-user "$HOME/world" 2>refusal ||
		grep -om1 Unreachable refusal
done
touch tried; wait`, "Unreachable\nUnreachable\n" + world("0")},

	{"sshd", `anns_job <<'END'
ssh-keygen -q -t ed25519 -N '' -f key
SHELL=/opt/shell srun --container-image $IMAGE --container-mounts $PWD:/w /opt/sshd -De -f /dev/null -h /w/key \
	-o ListenAddress=127.0.0.1:2222 -o UsePAM=yes -o AuthorizedKeysFile=/w/key.pub -o StrictModes=no -o PidFile=/w/pid &
appears pid
ssh -ntt -F none -i key -p 2222 -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \
	-o KexAlgorithms=curve25519-sha256 127.0.0.1 'echo $(id -un) $SHELL' | tr -d '\r'
SHELL=/missing srun --overlap --container-image $IMAGE sed -n 's/^ann:.*://p' /etc/passwd
END`, "ann /opt/shell\n/bin/sh\n"},

	{"temporary files", `anns_job <<'END'
mkdir scratch
inside() { srun --container-image $IMAGE --container-mounts $PWD/scratch:/scratch,$PWD/scratch:/ro:ro sh -c 'mktemp >&2 && echo $TMPDIR'; }
inside
for dir in $SLURM_TMPDIR /scratch /scratch/new /tmp/new /ro /missing; do TMPDIR=$dir inside; done
srun --container-image $IMAGE --container-readonly touch /var/run/a.pid /var/lock/a && echo locked
END`, "/tmp\n/tmp\n/scratch\n/scratch/new\n/tmp/new\n/tmp\n/tmp\nlocked\n"},

	{"enroot", `anns_job -N2 <<'END'
srun --container-image $IMAGE --container-name old --container-writable sh -c 'echo earlier job >/kept'
END
anns_job -N2 <<'END'
srun --container-image $IMAGE --container-name new --container-writable sh -c 'echo this job >/kept'
enroot list
enroot export pyxis_old && enroot export -o new.sqsh pyxis_new
enroot export -o new.sqsh pyxis_old || echo exists
for image in pyxis_old new; do srun -N1 --container-image ./$image.sqsh cat /kept; done
enroot export -f -o new.sqsh pyxis_old && echo replaced
echo n | enroot remove pyxis_new >&2; enroot list | wc -l
srun sh -c 'enroot remove -f $(enroot list)' && srun enroot list
find /run/containers -mindepth 3
enroot remove -f pyxis_new || enroot export pyxis_new || echo gone
END`, "pyxis_new\npyxis_old\nexists\nearlier job\nthis job\nreplaced\n2\ngone\n"},
}

const containerFunctions = `. "$TESTDATA/containers.sh"` + "\n"

func startContainerSite(t *testing.T, settings string, variables ...string) *cluster {
	testenv.Program(t, "runc", "runc")
	testenv.Program(t, "mksquashfs", "squashfs-tools")
	testenv.Program(t, "squashfuse", "squashfuse")
	testenv.Program(t, "ssh", "openssh-client")
	compiler := testenv.Program(t, "mpicc.openmpi", "libopenmpi-dev")
	variables = append(variables, "MORE_CONFIG="+settings, "OWN_HOSTNAMES=1", "SSHD="+testenv.Program(t, "sshd", "openssh-server"))
	c := startCluster(t, defaultSpec, []string{"n0", "n1"}, append(variables, mpiSettings...)...)
	mustRun(t, compiler, "-o", filepath.Join(c.dir, "world"), "testdata/world.c")
	c.want(t, containerFunctions+"prepare_node && echo ready", "ready\n")
	return c
}

func TestContainers(t *testing.T) {
	t.Parallel()
	c := startContainerSite(t, importedPyxis)
	for _, image := range []struct{ name, fuseMode string }{{"mounted", "666"}, {"unpacked", "600"}} {
		for _, test := range containerCases {
			t.Run(image.name+"/"+test.name, func(t *testing.T) {
				c.want(t, containerFunctions+"chmod "+image.fuseMode+" /run/fuse\n"+test.script+
					"\ngrep -q 'unpacking image' err && echo unpacked || echo mounted", test.want+image.name+"\n")
			})
		}
	}
	t.Run("enroot leaves containers that are in use", func(t *testing.T) {
		c.want(t, containerFunctions+`anns_job -w n0 <<'END'
srun --container-image $IMAGE --container-name idle true
srun --container-image $IMAGE --container-name busy sh -c 'touch /tmp/up; sleep 600' &
appears $SLURM_TMPDIR/up
enroot remove -f pyxis_busy pyxis_idle || enroot list
sbatch --wait -w n0 -o other -e /dev/null --wrap 'enroot list; enroot remove -f pyxis_busy || echo refused' >&2; cat other
END
as ann enroot list; echo $?`, "pyxis_busy\nrefused\n64\n")
	})
}

func TestEnrootWithContainersOfAJob(t *testing.T) {
	t.Parallel()
	c := startContainerSite(t, `containers { data_dir = "/run/containers" }`)
	c.want(t, containerFunctions+`anns_job <<'END'
srun --container-image $IMAGE --container-name a touch /kept
enroot list
enroot remove -f a || echo unknown
ENROOT_FORCE_OVERRIDE=y enroot remove pyxis_1_a && enroot list
srun --container-image $IMAGE --container-name a:create test ! -e /kept && echo new
echo y | enroot remove pyxis_1_a >&2; enroot list
END`, "pyxis_1_a\nunknown\nnew\n")
}

func TestEnrootLinkYieldsToTheRealProgram(t *testing.T) {
	t.Parallel()
	startCluster(t, defaultSpec, []string{"n0"}).want(t, `mkdir real
		printf '#!/bin/sh\necho real "$@"' >real/enroot; chmod +x real/enroot
		rowel slurm-links real && real/enroot kept
		PATH=$PATH:$PWD/real enroot start a`, "real kept\nreal start a\n")
}
