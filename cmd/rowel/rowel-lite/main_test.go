package main

import (
	"os/exec"
	"regexp"
	"testing"
)

func TestLinksNothingOfTheController(t *testing.T) {
	packages, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	heavy := regexp.MustCompile(`(?m)^.*(hashicorp/(raft|hcl|go-memdb)|wazero|jsonschema|prometheus|pgx|oidc|bbolt|containerregistry|` +
		`rowel/core/(api|agent|config|consensus|controller|plugin|state)$).*`)
	for _, name := range heavy.FindAll(packages, -1) {
		t.Errorf("rowel-lite imports %s", name)
	}
}
