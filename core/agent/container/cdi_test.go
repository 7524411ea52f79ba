package container

import (
	"strings"
	"testing"
)

func TestNVIDIAsVariableGivesTheDriverWithoutGPUs(t *testing.T) {
	j := newTestJob(t, map[string]string{"/etc/environment": "NVIDIA_VISIBLE_DEVICES=all\n"})
	put(t, j.dir+"/cdi/nvidia.json", strings.ReplaceAll(pretendCDI, "DIR", j.dir))
	put(t, j.dir+"/hook", "#!/bin/sh\n")
	put(t, j.dir+"/libcuda", "driver\n")
	for variables, want := range map[string]string{
		"_IMAGE=image.sqsh": "driver",
		"_IMAGE=image.sqsh CUDA_VISIBLE_DEVICES=NoDevFiles":          "driver NoDevFiles",
		"_IMAGE=image.sqsh SLURM_STEP_GPUS=1 CUDA_VISIBLE_DEVICES=0": "driver 0 yes",
		"_IMAGE=image.sqsh NVIDIA_VISIBLE_DEVICES=void":              "",
		"_IMAGE=image.sqsh NVIDIA_VISIBLE_DEVICES=":                  "",
		"_IMAGE=image.sqsh _CDI_DIRS=/none":                          "rowel: no CDI specification…",
		"_IMAGE=root":                                                "",
		"_IMAGE=root NVIDIA_VISIBLE_DEVICES=none":                    "driver",
	} {
		j.want("_CDI_DIRS="+j.dir+"/cdi "+variables, "cat /drivers/libcuda 2>&-; echo $CUDA_VISIBLE_DEVICES $GPU0 $GPU1", want)
	}
}
