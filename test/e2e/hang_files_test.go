package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestReconfigureFailsWhileSlurmConfHangs(t *testing.T) {
	t.Parallel()
	h, files := newHangCluster(t), t.TempDir()
	writeFile(t, files, "slurm.conf", "NodeName=n1\nPartitionName=main Nodes=n1 Default=YES\n", 0o644)
	hang := h.mountOnControllers(files, func(i int, dir *remoteDir) {
		h.blocks[i] = fmt.Sprintf("reconfigure { slurm_conf = %q }\n", filepath.Join(dir.path, "slurm.conf"))
	})
	h.startAll()
	hang(h.all()...)
	output, code := h.onSocket(h.leader(), "scontrol", "reconfigure")
	if code == 0 || !strings.Contains(output, "slurm.conf") || strings.Contains(output, "set reconfigure.slurm_conf") {
		t.Errorf("it exits %d: %s", code, output)
	}
}

func TestMailWaitsWhileItsProgramHangs(t *testing.T) {
	t.Parallel()
	h, files := newHangCluster(t), t.TempDir()
	sent := filepath.Join(h.dir, "sent")
	writeFile(t, files, "mail", fmt.Sprintf("#!/bin/sh\necho \"$SLURM_JOB_NAME\" >> %s\n", sent), 0o755)
	hang := h.mountOnControllers(files, func(i int, dir *remoteDir) {
		h.blocks[i] = fmt.Sprintf("mail {\nprogram = %q\ntimeout = \"5s\"\n}\n", filepath.Join(dir.path, "mail"))
	})
	h.startAll()
	end := hang(h.all()...)
	job := h.jobOf(directoryUser, directoryUID)
	job.Spec.Terms = &core.Terms{MailOn: "END"}
	h.submit(job)
	warns := func() bool { return strings.Contains(fmt.Sprint(h.warnings()), "mail waits") }
	eventually(t, hangTimeout, "the status warns", warns)
	end()
	eventually(t, hangTimeout, "the warning ends", func() bool { return !warns() })
	if text, err := os.ReadFile(sent); string(text) != "probe\n" {
		t.Errorf("the mails are %q: %v", text, err)
	}
}
