package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
)

func fabric(state, status, health string) string {
	return tag("fabric", tag("state", state)+tag("status", status)+tag("health", health))
}

func registered(health string) string { return fabric("Completed", "Success", health) }

var migMode = tag("mig_mode", tag("current_mig", "Enabled"))

var fabricSamples = []struct{ elements, want string }{
	{fabric("N/A", "N/A", tag("summary", "N/A")), ""},
	{fabric("Not Supported", "Success", ""), ""},
	{registered(tag("summary", "N/A") + tag("bandwidth", "N/A") + tag("incorrect_configuration", "N/A")), ""},
	{registered(tag("bandwidth", "Full") + tag("route_unhealthy", "False") + tag("incorrect_configuration", "None")), ""},
	{registered(tag("summary", "Healthy") + tag("access_timeout_recovery", "True")), ""},
	{migMode + fabric("In Progress", "N/A", ""), ""},
	{tag("other", tag("state", "In Progress")), ""},
	{fabric("In Progress", "N/A", ""), "NVLink fabric state: In Progress"},
	{fabric("Not Started", "N/A", ""), "NVLink fabric state: Not Started"},
	{fabric("Completed", "Insufficient Resources", ""), "NVLink fabric status: Insufficient Resources"},
	{registered(tag("summary", "Unhealthy")), "NVLink fabric health: Unhealthy"},
	{
		registered(tag("summary", "Limited Capacity") + tag("bandwidth", "Degraded")),
		"NVLink fabric health: Limited Capacity, degraded bandwidth",
	},
	{registered(tag("route_unhealthy", "True")), "NVLink fabric health: unhealthy route"},
	{registered(tag("route_recovery_in_progress", "True")), "NVLink fabric health: route recovery"},
	{registered(tag("access_timeout_recovery", "True")), "NVLink fabric health: access timeout recovery"},
	{registered(tag("incorrect_configuration", "No Partition")), "NVLink fabric health: No Partition"},
}

func TestFabric(t *testing.T) {
	for _, test := range fabricSamples {
		result := abi.CommandResult{Stdout: nvidia(test.elements)}
		want := test.want
		if want != "" {
			want = "GPU B: " + want
		}
		if got := reason(t, "", result); got != want {
			t.Errorf("%s\ngot %q, want %q", test.elements, got, want)
		}
		if got := reason(t, `{"fabric":false}`, result); got != "" {
			t.Errorf("%s\ngot %q with the fabric turned off", test.elements, got)
		}
	}
}

func FuzzFabric(f *testing.F) {
	for _, sample := range fabricSamples {
		f.Add(sample.elements)
	}
	f.Fuzz(func(t *testing.T, elements string) {
		if got := fabricFault(elements); got != "" && element(element(elements, "fabric"), "state") == "" {
			t.Errorf("got %q without a fabric state", got)
		}
	})
}
