// Package probe serves the liveness and readiness probes, /livez and /readyz, for a kubelet, a load balancer
// or a watchdog.
//
// core/consensus and core/controller update named checks as their state changes. The response is computed
// then and cached, so a probe is answered at once however busy the process is. The package does not interpret
// the checks. A Relay serves the same responses from another process.
package probe
