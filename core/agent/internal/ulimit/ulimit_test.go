package ulimit

import (
	"maps"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheSettingAppliesOnlyWithoutPropagate(t *testing.T) {
	const usual, shell = "SLURM_RLIMIT_CORE=1 ", "ROWEL_RLIMITS=CORE=1,NOFILE=2,AS=3 "
	for environment, want := range map[string]map[int]uint64{
		usual + shell: {unix.RLIMIT_CORE: 1},
		usual + shell + "ROWEL_PROPAGATE_LIMITS=NONE":      {},
		usual + shell + "ROWEL_PROPAGATE_LIMITS=NOFILE,AS": {unix.RLIMIT_NOFILE: 2, unix.RLIMIT_AS: 3},
		usual + shell + "ROWEL_PROPAGATE_LIMITS=ALL":       {unix.RLIMIT_CORE: 1, unix.RLIMIT_NOFILE: 2, unix.RLIMIT_AS: 3},
		usual + "ROWEL_PROPAGATE_LIMITS=NONE":              {unix.RLIMIT_CORE: 1},
		"SLURM_RLIMIT_CORE=many SLURM_RLIMIT_OTHER=1":      {},
	} {
		if got := Of(strings.Fields(environment)); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", environment, got, want)
		}
	}
}
