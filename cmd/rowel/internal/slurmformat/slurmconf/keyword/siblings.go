package keyword

// GresConf returns the syntax of gres.conf.
func GresConf() *Syntax {
	return newSyntax(keys{
		"Cores Count CPUs File Files Link Links MultipleFiles Name NodeName Type": nil,

		"AutoDetect": flags("full nrt nvidia nvml off oneapi rsmi"),
		"Flags": flags(`all_sharing amd_gpu_env CountOnly env_uuid explicit intel_gpu_env no_gpu_env nvidia_gpu_env one_sharing
			opencl_env`),
	})
}

// CgroupConf returns the syntax of cgroup.conf.
func CgroupConf() *Syntax {
	return newSyntax(keys{
		"AllowedDevicesFile CgroupMountpoint CgroupPlugin CgroupReleaseAgentDir CgroupSlice EnableExtraControllers": nil,

		`AllowedKmemSpace AllowedRAMSpace AllowedSwapSpace MaxKmemPercent MaxRAMPercent MaxSwapPercent
			MemoryLimitThreshold MemorySwappiness MinKmemSpace MinRAMSpace SystemdTimeout`: number,

		`CgroupAutomount CgroupJobIdPaths ConstrainCores ConstrainDevices ConstrainKmemSpace ConstrainRAMSpace
			ConstrainSwapSpace EnableControllers IgnoreSystemd IgnoreSystemdOnFailure MemoryLimitEnforcement
			RootOwnedCgroups SignalChildrenProcesses`: oneOf(booleans),
	})
}

// TopologyConf returns the syntax of topology.conf.
func TopologyConf() *Syntax {
	syntax := newSyntax(keys{"BlockLevels BlockSizes": nil})
	syntax.addLine("SwitchName", keys{"LinkSpeed": number, "Nodes Switches": nil})
	syntax.addLine("BlockName", keys{"Nodes": nil})
	syntax.addLine("RingName", keys{"Nodes": nil})
	return syntax
}

// TopologyYAML returns the keys of topology.yaml at any depth, except within a ring or a torus.
func TopologyYAML() *Syntax {
	return newSyntax(keys{
		"alpha_step_rank block block_sizes blocks children cluster_default flat nodes ring switch switches topology torus3d tree": nil,
	})
}

// JobContainerConf returns the syntax of job_container.conf.
func JobContainerConf() *Syntax {
	return newSyntax(keys{
		"BasePath CloneNSEpilog CloneNSScript Dirs InitScript NodeName": nil,

		"CloneNSEpilog_Wait CloneNSScript_Wait": number,
		"AutoBasePath EntireStepInNS Shared":    oneOf(booleans),
	})
}

// NamespaceYAML returns the keys of namespace.yaml at any depth.
func NamespaceYAML() *Syntax {
	return newSyntax(keys{
		`auto_base_path base_path clone_ns_epilog clone_ns_epilog_wait clone_ns_flags clone_ns_script clone_ns_script_wait defaults
			dir_confs dirs disable_bpf_token init_script node_confs nodes options path shared tmpfs user_ns_script`: nil,
	})
}
