// Gpu tests Rowel on a machine with NVIDIA GPUs. It is the program test-gpu in the archive that "make test-gpu-archive"
// builds, and runs the programs beside it as a temporary cluster of one node. See test/README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

type options struct {
	output  string
	cases   []testCase
	timeout time.Duration // of one case
	agent   string        // more keys of the agent block
}

func main() {
	o := options{cases: allCases()}
	flag.StringVar(&o.output, "out", "gpu-results-"+time.Now().Format("20060102-150405"), "new `directory` for the verdicts, logs and recordings")
	flag.DurationVar(&o.timeout, "timeout", 3*time.Minute, "time limit of each case")
	flag.StringVar(&o.agent, "agent", "", "more `keys` for the agent block of config.hcl, such as 'gpu_uuids = true' (default none)")
	flag.Func("run", "run only the cases whose names match this `regexp` (default all)", o.selectCases)
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "test-gpu: unexpected argument %q: see test-gpu -h\n", flag.Arg(0))
		os.Exit(2)
	}

	syscall.Umask(0o022) // the jobs' users must read the programs
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "test-gpu:", err)
		os.Exit(1)
	}
}

func (o *options) selectCases(pattern string) error {
	names, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	o.cases = slices.DeleteFunc(allCases(), func(t testCase) bool { return !names.MatchString(t.name) })
	if len(o.cases) == 0 {
		return errors.New("no case has such a name")
	}
	return nil
}

func run(ctx context.Context, o options) (err error) {
	setup, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	gpus, err := findGPUs(setup)
	if err != nil {
		return err
	}
	if err := requireUnusedGPUs(setup); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return errors.New("permission denied: the test runs jobs as other users; run it as root")
	}

	if o.output, err = filepath.Abs(o.output); err != nil {
		return err
	}
	if entries, _ := os.ReadDir(o.output); len(entries) > 0 {
		return fmt.Errorf("%s is not empty: name a new directory with -out", o.output)
	}
	if err := os.MkdirAll(o.output, 0o755); err != nil {
		return err
	}
	verdicts, err := os.Create(filepath.Join(o.output, "verdicts.txt"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, verdicts.Close()) }()
	fmt.Printf("Found %d GPUs. Logs and recordings go to %s\n", len(gpus), o.output)

	c, err := newCluster(o, gpus)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.start(setup); err != nil {
		return fmt.Errorf("start the cluster: %w", err)
	}
	return runCases(ctx, c, io.MultiWriter(verdicts, os.Stdout))
}

// skipped is the result of a case whose requirement the machine lacks.
type skipped string

func (s skipped) Error() string { return string(s) }

// runCases prints a verdict for each case. It fails if one fails, or if none passes.
func runCases(ctx context.Context, c *cluster, out io.Writer) error {
	var passed, skips, failed []string
	for _, t := range c.cases {
		began := time.Now()
		err := runCase(ctx, c, t)
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		verdict, text := "PASS", t.claim
		if reason, is := errors.AsType[skipped](err); is {
			verdict, text = "SKIP", string(reason)
			skips = append(skips, t.name)
		} else if err != nil {
			verdict, text = "FAIL", t.claim+"\n"+err.Error()
			failed = append(failed, t.name)
		} else {
			passed = append(passed, t.name)
		}
		text = strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n     ")
		fmt.Fprintf(out, "%s %-13s %3.0f s  %s\n", verdict, t.name, time.Since(began).Seconds(), text)
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", len(passed), len(failed), len(skips))
	switch {
	case len(failed) > 0:
		return fmt.Errorf("cases failed: %s", strings.Join(failed, ", "))
	case len(passed) == 0:
		return errors.New("all cases were skipped")
	}
	return nil
}

// runCase fails a case that leaves the node out of service, whatever else it has found.
func runCase(ctx context.Context, c *cluster, t testCase) error {
	limited, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	c.current = t.name
	if err := c.reset(limited); err != nil {
		return fmt.Errorf("before the case: %w", err)
	}
	result := t.run(c, limited)

	limited, cancel = context.WithTimeout(ctx, c.timeout)
	defer cancel()
	err := c.reset(limited)
	if err == nil {
		return result
	}
	if _, is := errors.AsType[skipped](result); is {
		result = nil
	}
	return errors.Join(result, fmt.Errorf("after the case: %w", err))
}
