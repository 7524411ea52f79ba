// Require-account is an admission rule that requires each job to name an account.
package main

import (
	_ "embed"
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings is what Configure was given.
var settings struct {
	partitions []string // whose jobs need an account; none: all
	otherwise  string   // the account of jobs that name none; empty: they are refused
	help       string   // for who is refused
}

var rule = sdk.Admission{
	Info: sdk.Info{
		Name: "require-account", Version: "0.2.4", ConfigSchema: schema,
		Description: "Rejects jobs without an account, or assigns a default account.",
	},
	Configure: configure, OnFailure: abi.OnFailureDeny, Judge: judge,
}

func init() { sdk.Register(rule) }

func main() {}

func configure(v json.Value) error {
	settings.partitions = v.Get("partitions").Texts()
	settings.otherwise, settings.help = v.Get("default").Text(""), v.Get("help").Text("")
	return nil
}

func judge(r *abi.AdmissionRequest) abi.AdmissionAnswer {
	if r.Job.Account != "" || len(settings.partitions) > 0 && !slices.Contains(settings.partitions, r.Job.Partition) {
		return sdk.Accept()
	}
	if account := settings.otherwise; account != "" {
		return sdk.Amend(abi.Amendment{Account: &account}, "account "+account+" is charged by default")
	}
	why := "missing account: give one with --account"
	if settings.help != "" {
		why += "; " + settings.help
	}
	return sdk.Reject(why)
}
