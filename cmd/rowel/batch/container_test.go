package batch

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

func TestContainerOptionsBecomeVariables(t *testing.T) {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	variables, notes := passedOn(t,
		[]string{"PYXIS_CONTAINER_IMAGE=ignored", "PYXIS_CONTAINER_WORKDIR=/w", "PYXIS_CONTAINER_MOUNT_HOME=y", "ROWEL_CONTAINER_NAME=outer"},
		"--container-image=nvcr.io#nvidia/pytorch:25.06", "--container-mounts=/a:/b:ro+rprivate", "--container-mounts=./c,tmpfs:/d",
		"--container-env=A", "--container-env=B", "--container-name=n:exec", "--container-save=out.sqsh", "--container-unshare=net",
		"--no-container-mount-home", "--no-container-remap-root", "--container-entrypoint", "--container-entrypoint-log",
		"--container-readonly")
	want := containerenv.Options{
		containerenv.Image: "nvcr.io#nvidia/pytorch:25.06", containerenv.Mounts: "/a:/b:ro+rprivate,./c,tmpfs:/d",
		containerenv.Keep: "A,B", containerenv.Name: "n:exec", containerenv.Save: dir + "/out.sqsh", containerenv.Unshare: "net",
		containerenv.Workdir: "/w", containerenv.Home: "0", containerenv.Root: "0", containerenv.Entrypoint: "1",
		containerenv.EntrypointLog: "1", containerenv.Writable: "0",
	}
	if diff := cmp.Diff(want, containerenv.Read(variables)); diff != "" || len(notes) > 0 {
		t.Errorf("%s, notes %q", diff, notes)
	}
	if _, notes := passedOn(t, nil, "--no-container-mount-home"); len(notes) != 1 {
		t.Errorf("without an image: notes %q, want a warning", notes)
	}
}

func TestInvalidContainerOptionsAreRefused(t *testing.T) {
	for _, options := range []string{
		"--container-image=", "--container-mounts=data:/data", "--container-mounts=/a:/b:ro+fast", "--container-name=:exec",
		"--container-name=a:b", "--container-save=dir/", "--container-unshare=pid", "--container-writable --container-readonly",
		"--container-env=A,", "--container-env=A,,B", "--container-env=A=1", "--container-mounts=,/a", "--container-unshare=net,",
		"--container-mounts=/a:../x", "--container-mounts=../x", "--container-mounts=/a:/b/../../x", "--container-mounts=.",
	} {
		if err := New(testNow).try(strings.Fields(options)...); err == nil {
			t.Errorf("%s was accepted", options)
		}
	}
}
