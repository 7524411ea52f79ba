// Ordinary is an admission rule that uses the standard library as any Go program would. The job's name selects what
// it does, and it rejects the job with the result.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"time"
	_ "time/tzdata"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

//go:wasmimport wasi_snapshot_preview1 fd_renumber
func renumber(from, to int32) int32

//go:wasmimport wasi_snapshot_preview1 sock_shutdown
func shutdown(fd, how int32) int32

func init() {
	sdk.Register(sdk.Admission{
		Info: sdk.Info{Name: "ordinary", Version: "1.0.0"}, OnFailure: abi.OnFailureDeny,
		Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
			return sdk.Reject(fmt.Sprint(outer(r.Job.JobName, r.Job.Comment)))
		},
	})
}

//go:noinline
func outer(action, path string) any {
	switch action {
	case "stdin":
		return bufio.NewScanner(os.Stdin).Scan()
	case "scan":
		lines := bufio.NewScanner(strings.NewReader("first\nsecond"))
		lines.Scan()
		return lines.Text()
	case "zone":
		zone, err := time.LoadLocation("Asia/Tokyo")
		if err != nil {
			return err
		}
		return time.Unix(0, 0).In(zone).Hour()
	case "files":
		_, err := os.ReadFile(path)
		return []bool{err == nil, os.WriteFile(path, nil, 0o600) == nil, os.Remove(path) == nil}
	case "errno":
		return []int32{renumber(1, 1<<30), shutdown(3, 1)}
	}
	return inner(action, 20)
}

//go:noinline
func inner(action string, depth int) int {
	for action == "loop" {
		depth++
	}
	if depth == 0 {
		panic("too deep")
	}
	return inner(action, depth-1)
}

func main() {}
