package shim

import (
	"os"
	"strings"
	"sync"
)

// BootID returns the kernel's name for this boot, empty if it gives none.
var BootID = sync.OnceValue(func() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(id))
})
