package core

import "cmp"

// SlurmSettings is the specification's slurm block. It requires feature level 4.
type SlurmSettings struct {
	// Strict selects Slurm's behaviour wherever Rowel's default differs from it.
	Strict      bool   `json:"strict,omitempty"`
	MPIDefault  string `json:"mpi_default,omitempty"`  // of steps without --mpi; empty: MPIAuto
	ClusterName string `json:"cluster_name,omitempty"` // empty: DefaultClusterName
}

// The values of SlurmSettings.MPIDefault.
const (
	MPIAuto = "auto"
	MPINone = "none"
	MPIPMI2 = "pmi2"
	MPIPMIx = "pmix"
)

// DefaultClusterName is the name of a cluster whose specification gives none.
const DefaultClusterName = "rowel"

// Name returns the cluster's name.
func (s SlurmSettings) Name() string { return cmp.Or(s.ClusterName, DefaultClusterName) }

func (c *specChecker) checkSlurm(s SlurmSettings) {
	c.oneOf("slurm.mpi_default", s.MPIDefault, MPIAuto, MPINone, MPIPMI2, MPIPMIx)
	if s.ClusterName != "" && !isWord(s.ClusterName) {
		c.add("slurm.cluster_name", "spec_name_invalid", s.ClusterName, maxGresName)
	}
}
