package batch

import "strings"

// Why options of Slurm are refused that the cluster does nothing about.
const (
	noTopology   = "jobs cannot reserve cores for the system; remove it, or set agent.reserved_cpus"
	noNetwork    = "the network between nodes is not known; name nodes or features instead"
	noFrequency  = "clocks and power are left to the nodes; remove it"
	noClusters   = "there is one cluster; --address names its controllers"
	noProfiling  = "nothing but how the job ended is recorded; remove it"
	noBurstSpace = "there are no burst buffers; copy the files in the script"
	noContainers = "name an image with --container-image"
	noReboot     = "nodes are never rebooted for a job; remove it"
)

// foreignOptions are Slurm's options that are refused for good. They are known so that the
// error can say what to do, and so that abbreviations mean what they mean to Slurm.
func foreignOptions() []Option {
	var options []Option
	for _, o := range []struct{ name, short, lacks string }{
		{"acctg-freq", "", noProfiling},
		{"batch", "", "the script runs on the job's first node; remove it"},
		{"bb", "", noBurstSpace},
		{"bbf", "", noBurstSpace},
		{"cluster-constraint", "", noClusters},
		{"clusters", "M", noClusters},
		{"container", "", noContainers},
		{"container-id", "", noContainers},
		{"container-name", "", "containers end with their program; unpack the image once, and name the directory"},
		{"container-save", "", "containers end with their program; write to what --container-mounts names"},
		{"core-spec", "S", noTopology},
		{"cpu-freq", "", noFrequency},
		{"delay-boot", "", noReboot},
		{"extra", "", "it is for Slurm's own node records; use --comment"},
		{"gpu-freq", "", noFrequency},
		{"mcs-label", "", "there are no such labels; remove it"},
		{"network", "", noNetwork},
		{"power", "", noFrequency},
		{"profile", "", noProfiling},
		{"reboot", "", noReboot},
		{"thread-spec", "", noTopology},
	} {
		variable := "SBATCH_" + strings.ReplaceAll(strings.ToUpper(o.name), "-", "_")
		options = append(options, Option{Name: o.name, Short: o.short, Variable: variable, Lacks: o.lacks})
	}
	return options
}
