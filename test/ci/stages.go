package main

import "fmt"

// stage is one call of make.
type stage struct {
	name      string   // also its make target
	variables []string // NAME=VALUE, for make
	testFlags string   // for go test
	after     []string // the stages that must have ended first
}

func stages(commit string) []stage {
	seed := draw(commit, 30)*10 + 1
	return []stage{
		{name: "lint-scripts"},
		{name: "test-rust", after: []string{"lint-scripts"}},
		{name: "proto-api", after: []string{"test-rust"}},
		{name: "lint", variables: []string{"GOGC=400"}, after: []string{"proto-api"}},
		{name: "demo", after: []string{"lint"}},
		{name: "test", after: []string{"demo"}},
		{name: "compat", after: []string{"test"}},
		{name: "test-install", after: []string{"compat"}},
		{name: "test-slow", after: []string{"test-install"}},
		{name: "test-race", after: []string{"test-install"}},
		{name: "test-kubernetes", after: []string{"test-slow"}},
		{name: "test-cluster", after: []string{"test-race", "test-kubernetes"}},
		{name: "test-timed", after: []string{"test-cluster"}},
		{name: "test-pairs", variables: []string{fmt.Sprintf("SEEDS=%d-%d", seed, seed+9)}, after: []string{"test-timed"}},
		{
			name:      "test-systemd",
			testFlags: "-run 'TestSingleMachine/(quickstart|daily|packages)|TestNewCluster'",
			after:     []string{"test-pairs"},
		},
	}
}
