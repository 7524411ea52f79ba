//go:build install

package systemd

import (
	"strings"
	"testing"
)

const checks = "plugins/checks.md"

// awaitVerdict waits for a check's verdict on the node n1.
func awaitVerdict(t *testing.T, m *machine, check, verdict string) {
	t.Helper()
	m.until(t, "rowel node show n1", "Check="+check+" Verdict="+verdict)
}

func healthChecks(t *testing.T, m *machine) {
	const cookbook = "plugins/cookbook/checks.md"
	m.program(t, "/usr/sbin/nhc", `[ ! -e /run/broken ] || scontrol update NodeName="$SLURMD_NODENAME" State=DRAIN Reason="NHC: broken"`)
	m.program(t, "/opt/nccl-tests/build/all_reduce_perf", `[ "$(id -un)" = nobody ]`)
	m.program(t, "/usr/bin/nvidia-smi", `[ "$1" = -q ] || exec printf 'GPU 0: NVIDIA H100 (UUID: GPU-1)\n\t Link 0: 26.562 GB/s\n'
		echo '<?xml version="1.0" ?><nvidia_smi_log><gpu id="A"><gpu_recovery_action>None</gpu_recovery_action></gpu></nvidia_smi_log>'`)
	m.program(t, "/opt/rocm-6.4/bin/amd-smi", `echo '[{"gpu": 0, "ecc": {"total_uncorrectable_count": 0}}]'`)
	m.program(t, "/usr/bin/dmesg", `[ ! -e /run/xid ] || echo 'NVRM: Xid (PCI:0000:3b:00): 79'`)
	// The agent defines the commands for NVIDIA only on such hardware.
	const nvidia = `command "rowel-nvidia-smi" { argv = ["/usr/bin/nvidia-smi", "-q", "-x"] }
		command "rowel-nvlink" { argv = ["/usr/bin/nvidia-smi", "nvlink", "-s"] }`
	m.configure(t, block(t, checks, `command "nhc"`), block(t, checks, `command "rowel-amd-smi"`), nvidia, block(t, cookbook, `command "nccl"`))
	const often = " --interval 1s --fail-after 1 --recover-after 1"

	t.Run("disk", func(t *testing.T) {
		m.sh(t, block(t, checks, "activate disk"))
		m.deactivateLater(t, "disk")
		awaitVerdict(t, m, "disk", "fit")
	})
	t.Run("nhc", func(t *testing.T) {
		m.sh(t, block(t, checks, "--grant command:nhc"))
		m.deactivateLater(t, "command")
		awaitVerdict(t, m, "command", "fit")
		m.sh(t, "touch /run/broken; rowel plugin activate command"+often)
		m.until(t, "sinfo -R", "NHC")
		m.sh(t, "rm /run/broken")
		awaitVerdict(t, m, "command", "fit")
	})
	t.Run("cookbook", func(t *testing.T) {
		m.sh(t, "rowel plugin activate command --grant command:nccl "+
			span(t, cookbook, "command:last-hour")+" "+span(t, cookbook, "command:ping")+often)
		m.deactivateLater(t, "command")
		awaitVerdict(t, m, "command", "fit")
	})
	t.Run("gpu", func(t *testing.T) {
		m.sh(t, "rowel plugin activate gpu --grant command:rowel-nvidia-smi --grant command:rowel-nvlink --grant command:rowel-amd-smi "+
			span(t, cookbook, "command:rowel-dmesg")+often)
		m.deactivateLater(t, "gpu")
		awaitVerdict(t, m, "gpu", "fit")
		m.sh(t, "touch /run/xid")
		m.until(t, "rowel node show n1", "Xid 79")
	})
}

// luaScripts runs on a machine without a compiler.
func luaScripts(t *testing.T, m *machine) {
	const page = "plugins/lua.md"
	m.configure(t)
	for _, file := range []string{"temperature.lua", "streak.lua", "streak_test.lua"} {
		m.write(t, file, block(t, page, "-- "+file))
	}
	m.write(t, "wfp.lua", block(t, "plugins/rules.md", "rowel.rule"))
	m.write(t, "wfp_test.lua", block(t, "plugins/rules.md", "a short job gains faster"))
	m.sh(t, block(t, "plugins/rules.md", "rowel plugin rollback wfp"), "hello")
	m.sh(t, "rowel plugin test\n"+block(t, page, "plugin new --lang lua")+"rowel plugin deactivate cap")

	m.sh(t, block(t, page, "activate temperature.lua"))
	m.deactivateLater(t, "temperature")
	m.until(t, "rowel node show n1", "Check=temperature Verdict=fit", "celsius=")

	m.sh(t, block(t, page, "activate streak.lua"))
	m.sh(t, asUser("for i in 1 2 3; do sbatch --wait -t 1 --wrap false || true; done"))
	m.until(t, "rowel audit", "plugin:streak", "3 of your jobs failed")
	m.sh(t, "rowel plugin deactivate streak; rowel export >spec.hcl; cat >>spec.hcl <<'END'\n"+block(t, page, `plugin "streak"`)+"END")
	m.sh(t, "rowel apply spec.hcl --yes; rowel plugin show streak; rowel plugin deactivate streak", "State=active")
}

func operatingPlugins(t *testing.T, m *machine) {
	const page = "plugins/operating.md"
	// A shipped module needs no signature, so this one gets a custom section.
	m.sh(t, `minisign -G -W; cp /usr/lib/rowel/plugins/fifo.wasm strict.wasm; printf '\0\2\1x' >>strict.wasm`)
	key, err := m.run("tail -n 1 minisign.pub", "")
	must(t, err)
	m.configure(t, `plugins { trusted_keys = ["`+strings.TrimSpace(key)+`"] }`)
	m.sh(t, "! rowel plugin install strict.wasm")
	m.sh(t, block(t, page, "minisign -S")+"rowel plugin activate fifo")
	m.runJob(t, "")
	m.sh(t, "rowel plugin rollback fifo; rowel plugin history; rowel plugin list", "fifo")

	// The blocks for a new cluster, and a policy in a file.
	m.sh(t, "cp strict.wasm /etc/rowel; systemctl stop rowel-controller rowel-agent; rm -r /var/lib/rowel /var/lib/rowel-agent")
	m.configure(t, block(t, page, `plugin "limits"`), span(t, page, "plugins { policy"))
	m.until(t, "rowel plugin history; rowel status", "seed", "fifo@")
	m.deactivateLater(t, "limits")
	m.sh(t, "! sbatch -N 65 --wrap true", "limits")
	m.sh(t, "rowel plugin activate disk\n"+block(t, page, "plugin upgrade")+"rowel plugin deactivate disk")
	m.sh(t, "rowel export >spec.hcl; cat >>spec.hcl <<'END'\n"+block(t, page, "drain_limit")+"END\nrowel apply spec.hcl --yes")
	m.runJob(t, "")
}
