package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestScancelSelects(t *testing.T) {
	for options, want := range map[string][]string{
		"7 8_3": {"7", "8_3"}, "-b 7": {"7"}, "-u 1001 -t PD": {"12"}, "--wckey=k": {"7"}, "--wckey=k 12": nil,
		"-u 4242": nil, "-t CF": nil, "-i -t R,PD": {"12"},
	} {
		f := rowel.Populated(t)
		f.Jobs[0].Spec.Terms = &core.Terms{WCKey: "k"}
		rowel.RunReading(t, "what\nn\ny\n", append([]string{"scancel", "--address", f.Address},
			strings.Fields(options)...)...).OK(t)
		if !slices.Equal(f.Cancelled, want) || want == nil && f.Filter != nil {
			t.Errorf("scancel %s cancelled %q with the filter %v, want %q", options, f.Cancelled, f.Filter, want)
		}
	}
	rowel.Run(t, "scancel").Fails(t, 1, "No job identification provided")
	rowel.Run(t, "scancel", "--me", "").Fails(t, 1, "No job identification provided")
}

func TestScancelOfAnUnknownJob(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Unknown = "9"
	f.Run(t, "scancel", "--signal=USR1", "9").Fails(t, 1, "Kill job error on job id 9: Invalid job id specified")
	f.Run(t, "scancel", "--quiet", "--signal=USR1", "9").OK(t)
	f.Run(t, "scancel", "9").OK(t)
}
