package clustercmd_test

import (
	"strings"
	"testing"
)

func TestLimitsListsUsage(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	want := `OF      NAME    USER LIMIT    USED MOST
account physics      gpu:a100    2    8
license matlab       licenses    0   25
qos     debug   ann  memory   512M   4G
`
	if got := f.Run(t, "limits").OK(t); got != want {
		t.Errorf("got\n%s", got)
	}
	if got := f.Run(t, "limits", "-u", "ann", "--json").OK(t); !strings.Contains(got, `"user": "ann"`) || strings.Contains(got, "physics") {
		t.Errorf("got\n%s", got)
	}
}
