package slurmimport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/config"
)

// checkAgents compares a line about each agent's file, and the keys that are reported from the given files.
func checkAgents(t *testing.T, files map[string]string, describe func(config.Agent) string, want ...string) {
	t.Helper()
	result := importFiles(t, files)
	var got []string
	for _, file := range result.Files[2:] {
		got = append(got, file.Nodes+" "+describe(must(config.Parse(file.Name, file.Contents))(t).Agent))
	}
	for _, n := range result.Notes {
		if !strings.HasSuffix(n.File, "slurm.conf") || inList("switch* jobcontainertype namespacetype", strings.ToLower(n.Key)) {
			got = append(got, fmt.Sprintf("%s %s:%d", n.Kind, n.Key, n.Line))
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func describePrivate(a config.Agent) string { return fmt.Sprint(a.PrivateDirs, a.PrivateBaseDir) }

func TestJobContainerConf(t *testing.T) {
	const conf = "AutoBasePath=true\nShared=true\nBasePath=/nvme/%n\n" +
		"NodeName=n2 BasePath=None\n" +
		"nodename=n[3-4] autobasepath=false basepath=\"/big\" dirs=/var/tmp/,/dev/shm InitScript=/init # comment\r\n"
	for _, plugin := range []string{"JobContainerType=job_container/tmpfs", "NamespaceType=namespace/tmpfs"} {
		key, _, _ := strings.Cut(plugin, "=")
		checkAgents(t, map[string]string{"slurm.conf": nodes + plugin + anyPartition, "job_container.conf": conf}, describePrivate,
			"n1 [/tmp /dev/shm]/nvme/%n", "n2 []", "n[3-4] [/var/tmp /dev/shm]/big",
			"restriction InitScript:5", "changed "+key+":3", "changed basepath:5", "unneeded Shared:2")
	}
	checkAgents(t, map[string]string{"slurm.conf": nodes + "JobContainerType=job_container/none" + anyPartition, "job_container.conf": conf},
		describePrivate, "n[1-4] []", "unneeded File:1")
	checkAgents(t, map[string]string{"slurm.conf": nodes + "JobContainerType=job_container/tmpfs" + anyPartition},
		describePrivate, "n[1-4] [/tmp /dev/shm]", "restriction JobContainerType:3", "changed JobContainerType:3")
}

func TestNamespaceYAML(t *testing.T) {
	checkAgents(t, map[string]string{"slurm.conf": nodes + "NamespaceType=namespace/linux" + anyPartition, "namespace.yaml": `---
defaults:
  auto_base_path: true
  base_path: "/a"
  clone_ns_flags: [CLONE_NEWNS, CLONE_NEWPID]
node_confs:
  - nodes: ["n2", "n[3]"]
    options:
      dir_confs:
        - {path: /tmp, tmpfs: true, options: "noexec,size=8g,ro"}
        - {path: /scratch, base_path: /b}
        - {path: /work/%u}
  - nodes: n4
    options: {base_path: none}
`}, describePrivate, "n1 [/tmp /dev/shm]/a", "n[2-3] [/tmp:tmpfs,noexec,size=8g /scratch]/a", "n4 []",
		"restriction clone_ns_flags:5", "restriction options:10", "restriction path:12", "changed NamespaceType:3", "changed base_path:11")
}

const gpuNodes = nodes + "NodeName=g[1-2] CPUs=8 RealMemory=8000 Gres=gpu:3\n"

func TestLinks(t *testing.T) {
	checkAgents(t, map[string]string{"slurm.conf": gpuNodes + anyPartition, "gres.conf": `NodeName=g1 Name=gpu File=/dev/nvidia0 Links=0,-1,2
NodeName=g1 Name=gpu File=/dev/nvidia1 Links=-1,0,0
NodeName=g1 Name=gpu File=/dev/nvidia2 Links=0,2,-1
NodeName=g2 Name=gpu File=/dev/nvidia[0-2] Links=-1,1,1`}, func(a config.Agent) string { return fmt.Sprint(a.GPULinks) },
		"n[1-4] []", "g1 [-1,0,0 0,-1,2 0,2,-1]", "g2 []", "changed Links:4")
}

func TestIMEX(t *testing.T) {
	channels := func(a config.Agent) string { return fmt.Sprint(a.IMEXChannels) }
	for conf, want := range map[string][]string{
		"SwitchType=switch/nvidia_imex":                                         {"g[1-2] 2048", "restriction SwitchType:4"},
		"SwitchType=switch/nvidia_imex SwitchParameters=imex_channel_count=128": {"g[1-2] 128", "restriction SwitchType:4"},
		"SwitchType=switch/hpe_slingshot":                                       {"g[1-2] 0", "unsupported SwitchType:4"},
	} {
		checkAgents(t, map[string]string{"slurm.conf": gpuNodes + conf + anyPartition}, channels, append([]string{"n[1-4] 0"}, want...)...)
	}
}
