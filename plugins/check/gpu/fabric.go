package main

import (
	"slices"
	"strings"
)

// fabricFault describes the fault in the NVLink fabric of one GPU of "nvidia-smi -q -x", or returns "".
func fabricFault(gpu string) string {
	fabric := element(gpu, "fabric")
	state, status := element(fabric, "state"), element(fabric, "status")
	switch {
	case unsupported(state):
		return ""
	case state != "Completed": // CUDA cannot start until the fabric manager has registered the GPU
		return "NVLink fabric state: " + state
	case !unsupported(status) && !strings.Contains(strings.ToLower(status), "success"):
		return "NVLink fabric status: " + status
	}
	if symptoms := fabricSymptoms(element(fabric, "health")); len(symptoms) > 0 {
		return "NVLink fabric health: " + strings.Join(symptoms, ", ")
	}
	return ""
}

// fabricSymptoms reads the fabric's health. Drivers before 580 have the details, but no summary.
func fabricSymptoms(health string) (symptoms []string) {
	summary := element(health, "summary")
	if summary == "Healthy" {
		return nil
	}
	if !unsupported(summary) {
		symptoms = append(symptoms, summary)
	}
	for _, detail := range []struct{ element, value, symptom string }{
		{"bandwidth", "Degraded", "degraded bandwidth"},
		{"route_unhealthy", "True", "unhealthy route"},
		{"route_recovery_in_progress", "True", "route recovery"},
		{"access_timeout_recovery", "True", "access timeout recovery"},
	} {
		if element(health, detail.element) == detail.value {
			symptoms = append(symptoms, detail.symptom)
		}
	}
	if mistake := element(health, "incorrect_configuration"); !unsupported(mistake) && mistake != "None" {
		symptoms = append(symptoms, mistake)
	}
	return symptoms
}

// unsupported reports whether a value says that the GPU or its driver lacks the feature.
func unsupported(value string) bool {
	return slices.Contains([]string{"", "N/A", "Not Supported"}, value)
}
