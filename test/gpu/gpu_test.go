package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

// firstMinor is the stand-ins' first device number, which no real GPU has.
const firstMinor = 200

// ctk stands in for "nvidia-ctk cdi generate --output FILE". The stand-in for libcuda needs its whole directory.
const ctk = `#!/bin/sh
cat >"$4" <<END
cdiVersion: 0.5.0
kind: nvidia.com/gpu
devices:
- {name: "0", containerEdits: {env: [STAND_IN=0]}}
- {name: "1", containerEdits: {env: [STAND_IN=1]}}
containerEdits:
  env: [LD_LIBRARY_PATH=/driver]
  mounts:
  - {hostPath: $(dirname "$0"), containerPath: /driver, options: [rw, rbind]}
END
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// publicDir returns a temporary directory that all users can read.
func publicDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "gpu-")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chmod(dir, 0o755))
	return dir
}

// stage returns the harness, in a directory with the contents of the archive.
func stage(t *testing.T) string {
	root, err := testenv.SourceDir()
	must(t, err)
	if _, err := os.Stat(filepath.Join(root, "bin", "plugins", "gpu.wasm")); err != nil {
		testenv.Missing(t, "the modules of make plugins")
	}
	dir := t.TempDir()
	script := exec.Command("test/gpu/stage.sh", dir)
	script.Dir = root
	_, err = output(script)
	must(t, err)
	must(t, os.Symlink(testenv.Binary(t), filepath.Join(dir, "rowel")))
	return filepath.Join(dir, "test-gpu")
}

// standIns returns a directory with the driver and the tools of a machine with two GPUs, and that machine's /sys and /proc.
func standIns(t *testing.T) (dir string, tree *testenv.Tree) {
	dir, tree = publicDir(t), testenv.NewTree(t, 1, 4, 1)
	tree.Write("proc/meminfo", "MemTotal: 8388608 kB")
	for i := range 2 {
		minor := firstMinor + i
		tree.NVIDIA(minor, 0)
		information := fmt.Sprintf("Model: NVIDIA A100\nGPU UUID: GPU-00000000-0000-0000-0000-%012d\nDevice Minor: %d", i, minor)
		tree.Write(fmt.Sprintf("proc/driver/nvidia/gpus/0000:%02x:00.0/information", 0x10+minor), information)
		device := filepath.Join(dir, fmt.Sprint("nvidia", i))
		must(t, unix.Mknod(device, unix.S_IFCHR, int(unix.Mkdev(195, uint32(minor)))))
		must(t, os.Chmod(device, 0o666))
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprint("memory", i)), nil, 0o644))
	}
	must(t, os.Mkdir(filepath.Join(dir, "processes"), 0o700))
	must(t, os.Chmod(filepath.Join(dir, "processes"), 0o777))

	must(t, copyProgram("testdata/nvidia-smi.sh", filepath.Join(dir, "nvidia-smi")))
	for name, script := range map[string]string{"nvidia-ctk": ctk, "dmesg": "#!/bin/sh\n", "python3": "#!/bin/sh\nexit 1\n"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755))
	}
	library := filepath.Join(dir, "libcuda.so.1")
	_, err := output(exec.Command("cc", "-O2", "-shared", "-fPIC", "-o", library, "testdata/libcuda.c", "-ldl"))
	must(t, err)
	return dir, tree
}

func TestHarnessPassesOnTheStandIns(t *testing.T) {
	testenv.Root(t, "run jobs as other users, and use cgroups")
	testenv.Program(t, "cc", "gcc")
	testenv.Program(t, "runc", "runc")
	driver, tree := standIns(t)
	tmp, results := publicDir(t), t.TempDir()
	harness := exec.Command(stage(t), "-out", results, "-timeout=3m", "-agent", fmt.Sprintf("hardware_root = %q", tree.Root))
	harness.Env = []string{"PATH=" + driver + ":/usr/bin:/bin", "LD_LIBRARY_PATH=" + driver, "TMPDIR=" + tmp, "SBATCH_PARTITION=elsewhere"}
	verdicts, err := output(harness)
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(results, "agent.log"))
		t.Fatalf("%v\n%s", err, log)
	}
	t.Log(verdicts)

	for _, c := range allCases() {
		want := "\nPASS " + c.name + " "
		if c.name == "nccl" {
			want = "\nSKIP nccl "
		}
		if !strings.Contains(verdicts, want) {
			t.Errorf("the verdicts lack %q", want)
		}
	}
	for file, want := range map[string]string{
		"verdicts.txt":                        "0 failed, 1 skipped",
		"nvidia-smi-busy.xml":                 "<gpu_util>100 %",
		"capture/rowel-commands/nvidia-smi-L": "GPU 1: NVIDIA A100",
		"sacct.txt":                           "OUT_OF_MEMORY",
		"jobs.txt":                            "CUDA error 700",
	} {
		if text, _ := os.ReadFile(filepath.Join(results, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q:\n%s", file, want, text)
		}
	}
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("the harness has left %v", left)
	}
}

func TestHarnessRefusesAMachineWithoutAFreeGPU(t *testing.T) {
	for script, want := range map[string]string{
		"":                                   "^no NVIDIA GPU found",
		"echo No devices were found; exit 6": "(?s)^no NVIDIA GPU found.*No devices were found",
		"echo No devices found.":             "^no NVIDIA GPU found",
		`[ $1 = -L ] && echo '(UUID: GPU-1)' || echo 4711`: "^the GPUs are in use by the processes 4711:",
	} {
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		if script != "" {
			must(t, os.WriteFile(filepath.Join(dir, "nvidia-smi"), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
		}
		err := run(t.Context(), options{output: filepath.Join(dir, "out"), timeout: time.Minute})
		if !regexp.MustCompile(want).MatchString(fmt.Sprint(err)) {
			t.Errorf("%q: got %v, want %s", script, err, want)
		}
	}
}

func TestMIGInstancesReplaceTheirCard(t *testing.T) {
	got := parseList(`GPU 0: NVIDIA A100-SXM4-40GB (UUID: GPU-a)
GPU 1: NVIDIA A100-SXM4-40GB (UUID: GPU-b)
  MIG 3g.20gb     Device  0: (UUID: MIG-c)
  MIG 1g.5gb      Device  1: (UUID: MIG-d)
GPU 2: NVIDIA A100-SXM4-40GB (UUID: GPU-e)`)
	if want := []gpu{{uuid: "a"}, {uuid: "c", mig: true}, {uuid: "d", mig: true}, {uuid: "e"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestUsageIsThePeakOfAllSteps(t *testing.T) {
	got := parseUsage("\ncpu=00:00:01,mem=9G,gres/gpumem=900M,gres/gpuutil=99\ngres/gpumem=1.50G,gres/gpuutil=7\n")
	if want := (usage{percent: 99, mib: 1536}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
