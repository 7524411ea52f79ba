package e2e

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/network"
	"github.com/rowelhq/rowel/test/testguest"
)

// dev runs `rowel dev args…` to its end.
func dev(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), rowel, append([]string{"dev"}, args...)...)
	cmd.Dir, cmd.Env = "../..", append(os.Environ(), "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
	var out, errors bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errors
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return out.String(), errors.String(), cmd.ProcessState.ExitCode()
}

func TestDevRunsACommandAndExitsAsItDid(t *testing.T) {
	t.Parallel()
	stdout, stderr, code := dev(t, "--port", "0", "--", "sh", "-c", "echo out; echo err >&2; exit 5")
	if stdout != "out\n" || code != 5 {
		t.Errorf("stdout %q, exit %d, want \"out\\n\" and 5", stdout, code)
	}
	for _, part := range []string{"err\n", "backfill@", "policy runtime: "} {
		if !strings.Contains(stderr, part) {
			t.Errorf("stderr lacks %q:\n%s", part, stderr)
		}
	}
}

// TestSmokeDemo runs what `make demo` runs once it has built.
func TestSmokeDemo(t *testing.T) {
	t.Parallel()
	stdout, stderr, code := dev(t, "--port", "0", "--wasm", "--", "examples/hello.sh")
	if code != core.ExitOK || !strings.Contains(stderr, "policy runtime: WebAssembly") || !strings.Contains(stdout, "Hello from job 1") {
		t.Errorf("exit %d\n%s\n%s", code, stdout, stderr)
	}
}

func TestDevOnATakenPortNamesItAndTheRemedy(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	port := listener.Addr().(*net.TCPAddr).Port
	_, stderr, code := dev(t, "--port", strconv.Itoa(port), "--", "true")
	if code != core.ExitUnavailable || !strings.Contains(stderr, strconv.Itoa(port)) || !strings.Contains(stderr, "--port") {
		t.Errorf("exit %d: %s", code, stderr)
	}
}

func TestDevListensOnTheDefaultPortsAgainAfterAKill(t *testing.T) {
	t.Parallel()
	host, data := network.New(t, 1).Hosts[0], t.TempDir()
	lendMachineCode(t, data)
	for range 2 {
		var p *process
		if err := host.Run(func() error { p = start(t, "dev", "dev", "--data", data); return nil }); err != nil {
			t.Fatal(err)
		}
		p.awaitLogged("is running")
		for _, port := range []string{"6817", "6821", "6822", "6823"} {
			conn, err := host.Dial(t.Context(), "tcp", "127.0.0.1:"+port)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
		}
		p.kill()
	}
}

func TestDevKeepsDataWhenToldTo(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	for want := range 2 {
		stdout, stderr, code := dev(t, "--port", "0", "--data", data, "--", "sh", "-c", "echo job $SLURM_JOB_ID")
		if wanted := "job " + strconv.Itoa(want+1) + "\n"; stdout != wanted || code != 0 {
			t.Errorf("stdout %q, exit %d, want %q: %s", stdout, code, wanted, stderr)
		}
	}
}

func TestDevIsQuietAndCommandsFindIt(t *testing.T) {
	t.Parallel()
	environment := append(os.Environ(), "ROWEL_ADDR=", "ROWEL_LOGIN="+filepath.Join(t.TempDir(), "new", "login.json"))
	command := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), rowel, args...)
		cmd.Env = append(slices.Clip(environment), "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
		return cmd
	}
	dev := command("dev", "--port", "0")
	output, err := dev.StdoutPipe()
	dev.Stderr, dev.Cancel = dev.Stdout, func() error { return dev.Process.Signal(os.Interrupt) }
	if err := cmp.Or(err, dev.Start()); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(output)
	for _, want := range []string{"A single-node cluster is running", "Your commands find this cluster"} {
		if lines.Scan(); !strings.HasPrefix(lines.Text(), want) {
			t.Errorf("dev prints %q, want %q", lines.Text(), want)
		}
	}
	if out, err := command("run", "--time=2h", "--mem=0.1GiB", "printenv", "SLURM_MEM_PER_NODE").CombinedOutput(); string(out) != "103\n" {
		t.Errorf("run gives %q, %v", out, err)
	}
	_ = dev.Cancel()
	_ = dev.Wait()
	if out, _ := command("queue").CombinedOutput(); !strings.Contains(string(out), `start a cluster with "rowel dev"`) {
		t.Errorf("afterwards, queue gives %q", out)
	}
}

// TestDevStaysUpUntilInterrupted uses the address that it prints.
func TestDevStaysUpUntilInterrupted(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "dev", "--port", "0")
	var address string
	eventually(t, hangTimeout, "dev prints an address", func() bool {
		_, rest, found := strings.Cut(p.log.String(), "export ROWEL_ADDR=")
		address, _, _ = strings.Cut(rest, "\n")
		return found
	})
	cmd := exec.Command(rowel, "run", "--", "echo", "hello")
	cmd.Env = append(os.Environ(), "ROWEL_ADDR="+address)
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != "hello\n" {
		t.Errorf("run gave %q (%v)", out, err)
	}
	if code := p.stop(); code != core.ExitOK {
		t.Errorf("dev exited %d on SIGTERM", code)
	}
}

func TestDevCleansUpAfterAHangup(t *testing.T) {
	t.Parallel()
	for _, job := range [][]string{nil, {"--", "sh", "-c", "echo running; exec sleep 600"}} {
		dir := t.TempDir()
		ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
		defer cancel()
		// The tests themselves may run under nohup.
		dev := exec.CommandContext(ctx, "env", append([]string{"--default-signal=HUP", rowel, "dev", "--port", "0"}, job...)...)
		dev.Dir = t.TempDir()
		dev.Env = append(os.Environ(), "TMPDIR="+dir, "ROWEL_LOGIN="+filepath.Join(dir, "login.json"), "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
		output, err := dev.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := dev.Start(); err != nil {
			t.Fatal(err)
		}
		if !bufio.NewScanner(output).Scan() {
			t.Error("dev prints nothing")
		}
		_ = dev.Process.Signal(syscall.SIGHUP)
		_ = dev.Wait()
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("dev %q leaves %v: %v", job, left, err)
		}
	}
}
