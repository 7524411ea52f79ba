package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCompletionOffersWhatMayFollow(t *testing.T) {
	for typed, want := range map[string]string{
		"que":                    "queue",
		"he":                     "help",
		"node ":                  "show drain resume reboot power remove inspect",
		"node show --st":         "--stale",
		"member ":                "list add promote demote remove transfer",
		"queue --st":             "--states --start --stale",
		"queue -t COMP":          "COMPLETING COMPLETED",
		"queue --states RU":      "RUNNING",
		"queue -t R --n":         "--noheader",
		"submit --export A":      "ALL",
		"submit --nice --mem":    "--mem --mem-per-cpu --mem-per-gpu --mem-bind",
		"submit --job-name ":     "",
		"submit ":                "",
		"submit x.sh --a":        "",
		"submit -- ls --a":       "",
		"completion ":            "bash zsh fish",
		"completion bash ":       "",
		"help sub":               "submit",
		"nonsense ":              "",
		"--address a:1 sta":      "status",
		"--addr":                 "--address",
		"logs --stream ":         "stdout stderr",
		"config check --role co": "controller",
	} {
		words := append([]string{"__complete", "--"}, strings.Split(typed, " ")...)
		if diff := cmp.Diff(want, strings.Join(strings.Fields(rowel.Run(t, words...).OK(t)), " ")); diff != "" {
			t.Errorf("%q: %s", typed, diff)
		}
	}
}
