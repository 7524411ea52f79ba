// Quota is an admission rule that accepts as many requests as the feed "quota" says. It counts before it decides, and
// relies on the host to drop the writes of a rejection.
package main

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func init() {
	sdk.Register(sdk.Admission{
		Info: sdk.Info{Name: "quota", Version: "1.0.0"}, Inputs: []string{"state", "feed:quota"}, OnFailure: abi.OnFailureDeny,
		Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
			used, _ := strconv.Atoi(string(r.Data.Get("used")))
			r.Data.Set("used", []byte(strconv.Itoa(used+1)))
			if limit, _ := strconv.Atoi(string(r.Data.ReadFeed("quota"))); used >= limit {
				return sdk.Reject("quota exceeded")
			}
			return sdk.Accept()
		},
	})
}

func main() {}
