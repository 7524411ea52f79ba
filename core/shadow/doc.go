// Package shadow runs a second policy on the active policy's scheduling inputs, and counts the differences
// between their plans. The shadow policy's plans are never applied.
//
// It runs on the leader, concurrently with the scheduler, and skips inputs that arrive while it is busy.
package shadow
