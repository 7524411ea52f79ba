//go:build ecosystem

package ecosystem

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// runTool runs a driver with the Python that test/scripts/tools.sh exports in a variable.
func runTool(t *testing.T, name, variable, want string, more ...string) {
	t.Helper()
	t.Parallel()
	runClient(t, name, want, slices.Concat(pythonSettings(t), more, []string{"PYTHON=" + pythonWith(t, name, variable)})...)
}

func pythonWith(t *testing.T, name, variable string) string {
	t.Helper()
	python := os.Getenv(variable)
	if python == "" {
		testenv.Missing(t, "a Python with %s in %s; make test-ecosystem installs it", name, variable)
	}
	return python
}

// pythonSettings keep a tool on loopback; see testdata/clients/site/sitecustomize.py.
func pythonSettings(t *testing.T) []string {
	site, err := filepath.Abs("testdata/clients/site")
	must(t, err)
	return []string{
		"PYTHONPATH=" + site, "PYTHONDONTWRITEBYTECODE=1", "OPENBLAS_NUM_THREADS=1", "AWS_EC2_METADATA_DISABLED=true",
	}
}

func TestDask(t *testing.T) {
	runTool(t, "dask", "ROWEL_TEST_PYTHON_POOLS", "2 jobs\n45\nZeroDivisionError\nno job left\n")
}

func TestParsl(t *testing.T) {
	runTool(t, "parsl", "ROWEL_TEST_PYTHON_POOLS",
		"42\nin a job\nZeroDivisionError\nCOMPLETED FAILED CANCELLED\nno job left\n")
}

func TestIPyParallel(t *testing.T) {
	runTool(t, "ipyparallel", "ROWEL_TEST_PYTHON_POOLS", "['n0', 'n1']\n45\nZeroDivisionError\nno job left\n")
}

func TestAiiDA(t *testing.T) {
	runTool(t, "aiida", "ROWEL_TEST_PYTHON_AIIDA", "42\nsacct 0 COMPLETED\nqueued held\nkilled True\nno job left\n")
}

func TestJAX(t *testing.T) {
	runTool(t, "jax", "ROWEL_TEST_PYTHON_JAX", strings.Repeat("ranks [0 1]\n", 4))
}

func TestRay(t *testing.T) {
	t.Parallel()
	variables := append(pythonSettings(t), "PYTHON="+pythonWith(t, "ray", "ROWEL_TEST_PYTHON_RAY"), "OWN_HOSTNAMES=1")
	startCluster(t, defaultSpec, []string{"n0", "n1"}, variables...).want(t, readFile(t, "testdata/clients/ray.sh"), "42 in /\n")
}

// Apptainer passes a job's variables on, but binds only /tmp, /var/tmp, the home and the working directory.
func TestApptainer(t *testing.T) {
	t.Parallel()
	prefix := filepath.Dir(filepath.Dir(testenv.Program(t, "apptainer", "apptainer of conda-forge")))
	testenv.Program(t, "busybox", "busybox-static")
	startCluster(t, defaultSpec, []string{"n0", "n1"}, "APPTAINER="+prefix).want(t, readFile(t, "testdata/clients/apptainer.sh"),
		"2 mktemp\n2 sort\n2 staged\ncontained\n")
}

func TestPrivateDirectoriesInApptainer(t *testing.T) {
	t.Parallel()
	prefix := filepath.Dir(filepath.Dir(testenv.Program(t, "apptainer", "apptainer of conda-forge")))
	testenv.Program(t, "busybox", "busybox-static")
	const agent = "private_dirs = [\"/tmp\", \"/var/tmp\", \"/dev/shm\"]\nprivate_keep = [env.HOME]\ncontrol_groups = \"off\""
	c := startCluster(t, defaultSpec, []string{"n0", "n1"}, "APPTAINER="+prefix, "AGENT_n0="+agent, "AGENT_n1="+agent)
	c.want(t, readFile(t, "testdata/clients/apptainer.sh")+`sed -i '3,$d' script
echo 'echo job | tee /tmp/a >/dev/shm/a; "${inside[@]}" image cat /tmp/a /dev/shm/a' >>script
as_nobody sbatch --wait -o out script >&2; cat out; ls ../n?.tmp/{a,sorted}`, "2 mktemp\n2 sort\n2 staged\ncontained\njob\njob\n")
}

func TestRayInAContainer(t *testing.T) {
	t.Parallel()
	variables := append(pythonSettings(t), "PYTHON="+pythonWith(t, "ray", "ROWEL_TEST_PYTHON_RAY"))
	for image, fuseMode := range map[string]string{"mounted": "666", "unpacked": "600"} {
		t.Run(image, func(t *testing.T) {
			startContainerSite(t, importedPyxis, variables...).want(t,
				"export IMAGE=$HOME/image.sqsh; chmod "+fuseMode+" /run/fuse\n"+readFile(t, "testdata/clients/ray.sh")+
					"grep -q 'unpacking image' head && echo unpacked || echo mounted", "42 in /\n"+image+"\n")
		})
	}
}

func TestToil(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "toil-cwl-runner", "toil")
	runClient(t, "toil", "polling interval found\nexit 0\n42\nfailure reported\n", pythonSettings(t)...)
}
