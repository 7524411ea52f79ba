// Package test holds the end-to-end tests, which use real processes, real disks and kill -9. They use only
// the rowel binary and the API client.
package test
