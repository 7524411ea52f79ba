package abi

import (
	"os"
	"reflect"
	"strings"
	"testing"
)

func TestPageListsEveryFieldOfAnAutomation(t *testing.T) {
	page, err := os.ReadFile("../../docs/plugins/abi-automation.md")
	if err != nil {
		t.Fatal(err)
	}
	for heading, value := range map[string]any{
		"Request": AutomationRequest{}, "Event": Event{}, "Job": JobInfo{}, "Node": NodeInfo{}, "Allowance": Allowance{},
		"Answer": AutomationAnswer{}, "Action": Action{},
	} {
		_, section, _ := strings.Cut(string(page), "# "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		for field := range reflect.TypeOf(value).Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if name != "-" && !strings.Contains(section, "`"+name+"`") {
				t.Errorf("the section %s lacks the field %s", heading, name)
			}
		}
	}
}
