package backfill

import "github.com/rowelhq/rowel/sdk/json"

// FromConfig reads the standard configuration keys of a policy: placement ("best-fit", "worst-fit",
// "least-waste"), backfill ("easy", "conservative", "none") and reservations. A missing or invalid value
// selects the default; rejecting invalid values is the job of the policy's schema.
func FromConfig(v json.Value) Options {
	var o Options
	switch v.Get("placement").Text("") {
	case "worst-fit":
		o.Placement = WorstFit
	case "least-waste":
		o.Placement = LeastWaste
	}
	switch v.Get("backfill").Text("") {
	case "conservative":
		o.Mode = ModeConservative
	case "none":
		o.Mode = ModeStrict
	}
	o.Reservations = int(v.Get("reservations").Uint(0))
	return o
}
