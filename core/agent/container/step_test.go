package container

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
)

func TestUnnamedContainerIsJoinedByItsStep(t *testing.T) {
	j := newTestJob(t, nil)
	_, finish := j.background("_IMAGE=image.sqsh SLURM_JOB_ID=7 SLURM_STEP_ID=0", "echo training >/etc/marker; echo up; read -r x")
	j.want("_NAME=7.0:exec", "cat /etc/marker", "training")
	j.want("_NAME=7.0:create", "", `container "7.0" already exists…`)
	j.want("_NAME=7.1", "", `container "7.1" not found…`)
	finish()
	j.awaitNothingLeft()
	if left, _ := filepath.Glob(containerlink.Dir(j.tmp) + "/[0-9a-f]*"); len(left) > 0 {
		t.Errorf("left: %q", left)
	}

	j.want("_IMAGE=image.sqsh _NAME=7.9", "echo named >/etc/marker", "")
	j.want("_IMAGE=image.sqsh SLURM_JOB_ID=7 SLURM_STEP_ID=9", "cat /etc/marker", "original")
	j.want("_NAME=7.9", "cat /etc/marker", "named")
}

func TestOneTaskOfANodeReportsAMissingImage(t *testing.T) {
	j := newTestJob(t, nil)
	const step = "_IMAGE=missing.sqsh SLURM_STEP_ID=100 SLURM_GTIDS=0,1"
	j.want(step, "", "rowel: container image missing.sqsh: …[exit status 65]")
	j.want(step, "", "[exit status 65]")
}

func TestChownSucceedsWithoutRemapping(t *testing.T) {
	j := newTestJob(t, map[string]string{"/etc/rc": `chown 5:5 /etc/marker && exec "$@"`})
	j.want("_IMAGE=image.sqsh _ROOT=0 _ENTRYPOINT=1", "chown 5:5 /etc/marker", "")
}

func TestContainerHasTheNodesNameAndID(t *testing.T) {
	j := newTestJob(t, map[string]string{"/etc/hostname": "image", "/etc/machine-id": "image"})
	for _, file := range []string{"/etc/hostname", "/etc/machine-id"} {
		want, err := os.ReadFile(file)
		if err != nil {
			want = []byte("image")
		}
		j.want("_IMAGE=image.sqsh", "cat "+file, oneLine(want))
	}
}
