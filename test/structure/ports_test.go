package structure

import (
	"regexp"
	"testing"
)

var (
	testSources = regexp.MustCompile(`_test\.go$|\.txtar$|^(kubernetes/)?test/.*\.(go|sh)$`)
	// fixedPort matches a listener with a literal port other than 0.
	fixedPort = regexp.MustCompile(`(?i)listen\w*(\(| *= *).*:[1-9]\d*\\?"`)
	// bindsNothingShared matches the tests that only parse addresses, or run in network namespaces of their own.
	bindsNothingShared = regexp.MustCompile(`^(core/config/|cmd/rowel/internal/setup/listeners_test|test/soak/|test/differential/testdata/|test/install/systemd/|test/e2e/(harness_accounts|raft_peers|user_names)_test)`)
)

// Two test runs must be able to share a machine.
func TestNoTestListensOnAFixedPort(t *testing.T) {
	for _, file := range sourceFiles(t) {
		if testSources.MatchString(file) && !bindsNothingShared.MatchString(file) {
			for _, found := range fixedPort.FindAllString(read(t, file), -1) {
				t.Errorf("%s has %s: use port 0, testenv.FreeAddresses or test/network", file, found)
			}
		}
	}
}
