// Package agent runs jobs on one node. It receives launches from the leader over one stream, hands each job
// to a shim, forwards its output, and reports its exit until a controller acknowledges that the report is
// durable.
//
// Scheduling decisions belong to the controller. The agent reaches it only through a Dialer, which `rowel
// agent` and `rowel dev` supply. Package shim runs each job in a separate process, and package spool stores
// the data that must outlive either process.
//
// The agent gives three guarantees:
//
//   - No attempt runs twice. The shim writes a record before it forks, and an attempt with a record or a
//     shim is never started again.
//   - No exit is lost while the machine is up. It stays in the spool until it is acknowledged, across lost
//     streams, leader changes and agent restarts.
//   - Jobs are unaffected when the agent is restarted, upgraded or killed.
package agent
