// Package container runs a job's program in a container image, through the node's OCI runtime. Everything,
// including unpacking the image, runs as the job's user and within the job's limits.
//
// The program shares the node's processes, network and devices. Its root file system is the image, and its
// /tmp is the job's temporary directory. It also gets the node's resolver, the user's name, and GPU drivers.
package container

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// The variables with which a job asks for a container; see package containerenv.
const (
	Image   = containerenv.Image
	Mounts  = containerenv.Mounts
	Workdir = containerenv.Workdir
	Home    = containerenv.Home
	Keep    = containerenv.Keep
	Root    = containerenv.Root
)

// scriptName is where a job's script is within a container.
const scriptName = "/tmp/.rowel-script"

// Exec replaces this process by the runtime with a command in the image that the environment asks
// for. script says that the command begins with a file of the node's. It returns only with an error.
func Exec(argv, environment []string, script bool) error {
	asked := variablesOf(environment)
	runtime, err := findRuntime()
	if err != nil {
		return err
	}
	tmp := asked["SLURM_TMPDIR"]
	if tmp == "" {
		return fmt.Errorf("SLURM_TMPDIR is not set: containers run within jobs")
	}
	bundle, err := os.MkdirTemp(tmp, ".container-")
	if err != nil {
		return fmt.Errorf("directory for the container: %w", err)
	}
	image, err := openOnce(asked[Image], tmp)
	if err != nil {
		return fmt.Errorf("container image %s: %w", asked[Image], err)
	}
	if script {
		text, err := os.ReadFile(argv[0])
		if err == nil {
			err = os.WriteFile(filepath.Join(tmp, filepath.Base(scriptName)), text, 0o700)
		}
		if err != nil {
			return fmt.Errorf("script for the container: %w", err)
		}
		argv = append([]string{scriptName}, argv[1:]...)
	}
	if filepath.Base(runtime) == "runc" {
		asked[Root] = "1" // it knows no container without a root, and a user has one identity to give
	}
	spec, err := specOf(image, argv, asked, tmp)
	if err == nil {
		err = complete(spec, image, asked, bundle)
	}
	if err != nil {
		return err
	}
	wrapHooks(spec)
	text, err := json.Marshal(spec)
	if err == nil {
		err = os.WriteFile(filepath.Join(bundle, "config.json"), text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("configuration of the container: %w", err)
	}
	words := []string{filepath.Base(runtime), "--root", filepath.Join(bundle, "state")}
	if words[0] == "crun" {
		words = append(words, "--cgroup-manager=disabled") // the job has its group
	} else {
		words = append(words, "--log", filepath.Join(bundle, "log")) // its warnings; errors come here too
	}
	words = append(words, "run", "--bundle", bundle)
	if asked["PMI_FD"] == "3" {
		words = append(words, "--preserve-fds", "1")
	}
	words = append(words, filepath.Base(bundle)[1:])
	return fmt.Errorf("run %s: %w", runtime, syscall.Exec(runtime, words, os.Environ()))
}

func variablesOf(environment []string) map[string]string {
	variables := map[string]string{}
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		variables[name] = value
	}
	return variables
}

// findRuntime looks for the program that keeps the container within the job's control group. With
// version 2 runc would make one beside it, for root; with version 1 beside others, crun gives up.
func findRuntime() (string, error) {
	runtimes := []string{"runc", "crun"}
	var groups unix.Statfs_t
	if err := unix.Statfs("/sys/fs/cgroup", &groups); err == nil && groups.Type == unix.CGROUP2_SUPER_MAGIC {
		if runtimes = []string{"crun", "runc"}; os.Getuid() == 0 {
			runtimes = runtimes[:1]
		}
	}
	for _, name := range runtimes {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	for _, name := range runtimes { // a job's PATH may be anything
		if path := "/usr/bin/" + name; unix.Access(path, unix.X_OK) == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("this node has no OCI runtime: install %s", strings.Join(runtimes, " or "))
}
