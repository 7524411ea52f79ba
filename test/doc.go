// Package test has no code. The suites and their helpers are in the directories below it: see README.md.
package test
