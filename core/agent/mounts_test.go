package agent

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestRootPropagates(t *testing.T) {
	for table, want := range map[string]bool{
		"1 0 8:1 / / rw shared:1 - ext4 /dev/a rw\n":                                     true,
		"1 0 8:1 / / rw master:1 - ext4 /dev/a rw\n":                                     true,
		"1 0 8:1 / / rw - ext4 /dev/a rw\n2 1 0:5 / /dev rw shared:2 - tmpfs tmpfs rw\n": false,
	} {
		if got := rootPropagates(table); got != want {
			t.Errorf("got %v for\n%s", got, table)
		}
	}
}

func TestIMEXChannelsThatTheDriverLacks(t *testing.T) {
	tree := testenv.NewTree(t, 1, 1, 1)
	m := &machine{files: sysfs.Open(tree.Root)}
	if err := m.inspectIMEX(2048); err != nil || len(m.lacks) != 1 {
		t.Errorf("without the driver: error %v and warnings %q, want one warning", err, m.lacks)
	}
	tree.Write("proc/devices", "234 nvidia-caps-imex-channels")
	tree.Write("proc/driver/nvidia/params", "EnableMSI: 1\nImexChannelCount: 128")
	if err := m.inspectIMEX(128); err != nil || m.imexMajor != 234 {
		t.Errorf("got major %d and %v", m.imexMajor, err)
	}
	if err := m.inspectIMEX(129); err == nil || !strings.Contains(err.Error(), "the driver has 128") {
		t.Errorf("too many channels give %v", err)
	}
}
