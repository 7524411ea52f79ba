package container

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// replyTo says how a task runs in its step's container.
func (k *keeper) replyTo(t *task, s *step) (containerlink.Reply, error) {
	gpus, err := k.gpus.edits(t, s.driver)
	if err != nil {
		return containerlink.Reply{}, err
	}
	set, kept := maps.Clone(s.image), strings.Split(t.options[Keep], ",")
	if s.asRoot && k.Settings.RootHome {
		set["HOME"] = "/root"
	}
	if _, torch := s.image["PYTORCH_VERSION"]; torch {
		addTorchVariables(set, t.variables)
	}
	for from, to := range map[string]string{"PTL_MODULE": "ptl", "SECURITY_MODE": "psec", "GDS_MODULE": "gds"} {
		// An image's PMIx may not support what the node's prefers, so it must follow the server.
		if value := t.variables["PMIX_"+from]; value != "" && t.variables["PMIX_MCA_"+to]+set["PMIX_MCA_"+to] == "" {
			set["PMIX_MCA_"+to], _, _ = strings.Cut(value, ",")
		}
	}
	maps.DeleteFunc(set, func(name, _ string) bool {
		_, given := t.variables[name]
		return given && slices.Contains(kept, name)
	})
	maps.Copy(set, variablesOf(gpus.Process.Env))
	maps.Copy(set, map[string]string{
		"TMPDIR": s.instance.plan.tmpDirOf(t), "SLURM_TMPDIR": t.tmpInside(), "ROWEL_TMPDIR": t.tmpInside(),
		"PWD": s.dir, containerenv.Inside: "1",
	})
	reply := containerlink.Reply{
		Set: environ.List(set), Unset: []string{containerenv.Save, "PYXIS_CONTAINER_SAVE"}, Dir: s.dir, Script: s.instance.plan.Script,
	}
	for _, name := range []string{"LANG", "LANGUAGE", "LC_ALL"} {
		if k.Settings.DropLocale && !slices.Contains(kept, name) {
			reply.Unset = append(reply.Unset, name)
		}
	}
	reply.Filter = ownershipFilter()
	linkTmp(t)
	return reply, nil
}

// addTorchVariables sets what torch.distributed reads. Only the ranks replace values that the job has set.
func addTorchVariables(set, job map[string]string) {
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(job[name], 10, 64)
		return n
	}
	defaults := map[string]string{
		"MASTER_PORT": strconv.FormatUint(61000+number("SLURM_JOB_ID")%4536, 10), // above the ephemeral ports
		"WORLD_SIZE":  cmp.Or(job["SLURM_NTASKS"], "1"),
	}
	if nodes, _ := core.ExpandHosts(cmp.Or(job["SLURM_STEP_NODELIST"], job["SLURM_JOB_NODELIST"])); len(nodes) > 0 {
		defaults["MASTER_ADDR"] = nodes[0]
	}
	if number("SLURM_STEP_NUM_TASKS") > number("SLURM_STEP_NUM_NODES") {
		defaults["OMP_NUM_THREADS"] = "1" // as torchrun does
	}
	for name, value := range defaults {
		if set[name]+job[name] == "" {
			set[name] = value
		}
	}
	set["RANK"], set["LOCAL_RANK"] = cmp.Or(job["SLURM_PROCID"], "0"), cmp.Or(job["SLURM_LOCALID"], "0")
}
