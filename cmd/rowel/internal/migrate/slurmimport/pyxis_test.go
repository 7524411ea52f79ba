package slurmimport

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/config"
)

func TestPyxisAndEnrootBecomeTheContainersBlock(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"slurm/slurm.conf":     nodes + "PartitionName=p Nodes=ALL",
		"slurm/plugstack.conf": "include " + dir + "/slurm/plugstack.conf.d/*\n",
		"slurm/plugstack.conf.d/pyxis.conf": "required /usr/local/lib/slurm/spank_pyxis.so runtime_path=/run/p execute_entrypoint=1 " +
			"importer=/secret\n",
		"enroot/enroot.conf": "#ENROOT_MOUNT_HOME no\nENROOT_CACHE_PATH  /fsx/enroot/group-$(id -g)\nENROOT_DATA_PATH /raid/user-$(id -u)\n" +
			"ENROOT_REMAP_ROOT=yes\r\nENROOT_MOUNT_HOME\ty\nENROOT_UNSHARE_IPC y\nENROOT_RESTRICT_DEV yes\nENROOT_ALLOW_HTTP no\n" +
			"https_proxy ann:secret@proxy:3128\n",
		"enroot/enroot.conf.d/late.conf": "ENROOT_REMAP_ROOT no\nENROOT_ROOTFS_WRITABLE \"yes\"\n",
		"enroot/hooks.d/10-home.sh":      "",
		"enroot/mounts.d/50-fsx.fstab":   "/fsx /fsx",
	} {
		must(0, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))(t)
		must(0, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))(t)
	}
	result := must(Import(Input{SlurmConf: dir + "/slurm/slurm.conf", Port: 6817}))(t)
	want := config.Default().Containers
	want.CacheDir, want.DataDir, want.Scope, want.Unshare = "/fsx/enroot/rowel-images", "/raid/rowel-containers", "global", []string{"ipc"}
	want.RemapRoot, want.Writable = new(true), new(true)
	want.MountHome, want.Entrypoint, want.RootHome, want.DropLocale = true, true, true, true
	agent := result.Files[len(result.Files)-1]
	if diff := cmp.Diff(want, must(config.Parse(agent.Name, agent.Contents))(t).Containers); diff != "" {
		t.Error(diff)
	}
	var notes strings.Builder
	for _, n := range result.Notes {
		fmt.Fprintf(&notes, "%s %s=%s: %s\n", n.Kind, n.Key, n.Value, n.Reason)
	}
	for text, reported := range map[string]bool{
		"restriction ENROOT_RESTRICT_DEV": true, "unsupported File=50-fsx.fstab": true, ": importer:": true,
		"unsupported https_proxy": true, "secret": false, "10-home.sh": false, "ALLOW_HTTP": false,
	} {
		if strings.Contains(notes.String(), text) != reported {
			t.Errorf("%q reported: %v, want %v\n%s", text, !reported, reported, &notes)
		}
	}
}
