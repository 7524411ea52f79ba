package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

// testContainer generates its own CDI specification, and leaves /etc/cdi alone.
func (c *cluster) testContainer(ctx context.Context) error {
	if err := requirePrograms("nvidia-ctk", "ldd", "tar"); err != nil {
		return err
	}
	hasCrun := requirePrograms("crun") == nil && syscall.Access(cgroupControllers, syscall.F_OK) == nil
	if !hasCrun && requirePrograms("runc") != nil {
		return skipped("requires runc, or crun with cgroup v2")
	}
	probe := c.users[0].own(c.command(ctx, "sh", "-c", "unshare --user --mount true"))
	if _, err := output(probe); err != nil {
		return skipped("requires user namespaces for unprivileged users: " + err.Error())
	}
	if err := errors.Join(c.generateCDI(ctx), c.buildImage(ctx)); err != nil {
		return err
	}

	script := "workload list; ROWEL_CONTAINER_CDI_DIRS=" + c.path("cdi") +
		" srun --container-image " + c.path("image.tar") + " /workload list compute"
	j, err := c.complete(ctx, script, "--gpus=1")
	if err != nil {
		return err
	}
	if found := j.values("gpu"); len(found) != 2 || found[0] != found[1] {
		return j.errorf("must find the same GPU outside and inside the container, and no other")
	}
	return nil
}

func (c *cluster) generateCDI(ctx context.Context) error {
	file := c.path("cdi", "nvidia.yaml")
	if err := os.Mkdir(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	args := []string{"cdi", "generate", "--output", file}
	for _, dir := range filepath.SplitList(os.Getenv("LD_LIBRARY_PATH")) {
		if syscall.Access(filepath.Join(dir, "libcuda.so.1"), syscall.F_OK) == nil {
			args = append(args, "--library-search-path", dir)
		}
	}
	if _, err := c.run(ctx, "nvidia-ctk", args...); err != nil {
		return err
	}
	return errors.Join(os.Chmod(file, 0o644), c.record(ctx, "cdi.yaml", "cat", file))
}

// loadedFile matches a path in the output of ldd.
var loadedFile = regexp.MustCompile(`(/\S+) \(0x`)

// buildImage packs the workload with this machine's C library, and without the driver.
func (c *cluster) buildImage(ctx context.Context) error {
	root := c.path("image")
	libraries, err := c.run(ctx, "ldd", c.path("bin", "workload"))
	if err != nil {
		return err
	}
	var files []string
	for _, match := range loadedFile.FindAllStringSubmatch(libraries, -1) {
		if !strings.HasPrefix(filepath.Base(match[1]), "libcuda.") {
			files = append(files, match[1])
		}
	}
	for _, file := range files {
		if err := copyProgram(file, filepath.Join(root, file)); err != nil {
			return err
		}
	}
	if err := copyProgram(c.path("bin", "workload"), filepath.Join(root, "workload")); err != nil {
		return err
	}
	for _, dir := range []string{"dev", "etc", "proc", "sys", "tmp"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			return err
		}
	}
	_, err = c.run(ctx, "tar", "-C", root, "-cf", c.path("image.tar"), ".")
	return err
}
