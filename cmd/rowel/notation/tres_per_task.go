package notation

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// TRESPerTask writes what a task requests as "cpu=2,gres/gpu:a100=1". Either argument may be empty.
func TRESPerTask(cpus string, gres core.Gres) string {
	var items []string
	if cpus != "" {
		items = append(items, "cpu="+cpus)
	}
	for _, item := range gres.Items() {
		items = append(items, fmt.Sprintf("gres/%s=%d", strings.TrimSuffix(item.Name+":"+item.Type, ":"), item.Count))
	}
	return strings.Join(items, ",")
}
