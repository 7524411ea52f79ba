package structure

import (
	"os"
	"path"
	"strings"
	"testing"
)

// threatTests has the tests for each "cannot" of the threat model.
var threatTests = map[string]string{
	"act on others' jobs":                 "TestRightsOfEveryRole TestStepsAreForTheJobsOwner",
	"claim another identity on a socket":  "TestJobsRunAsWhoSubmitsThem TestOnlyAgentsForwardForUsers",
	"write files that the user could not": "TestOutputGoesNowhereTheUserCannotWrite",
	"exceed the limits":                   "TestUpdatePassesTheChecksOfWhatItChanges TestConnectionsCountAgainstTheirUserOrTheirNodesAgent",

	"exceed the token's `--role`":                                    "TestOnlyServiceTokensActForUsers",
	"act as root or the controllers' user without `--acts-for root`": "TestTokensActOnlyForWhomTheyAsked",
	"create API tokens":                                              "TestNoCredentialCreatesAStrongerToken",

	"choose or read users' other files": "TestOnlyTheOwnerOrAnAdminChoosesAJobsFiles TestOnlyTheFileThatTheAttemptOpenedIsServed",
	"run programs as others":            "TestCoordinatorsAndOperatorsRunNothingAsOthers TestStepsAreForTheJobsOwner TestOnlyTheOwnerIsGrantedLinks",
	"change the limits or shares of the coordinated account, or give more than it has": "TestWhoMayEditWhat",
	"change roles, partitions, QOS, plugins or controllers":                            "TestWhoMayEditWhat TestRightsOfEveryRole",

	"act as other users, root, an operator or an admin": "TestNodeClaimsAreChecked TestRightsThroughEveryKindOfNode",
	"create tokens":   "TestRightsThroughEveryKindOfNode",
	"be another node": "TestAgentSpeaksForItsOwnNodeAlone",
	"speak Raft":      "TestOnlyControllersOfTheClusterSpeakRaft",

	"get another name or role, or enrol without an audit event": "TestSingleUseTokenEnrolsOnlyItsOwnNameAndRole TestMachineJoinsOnce",

	"change the shared settings":                        "TestRightsOfEveryRole TestRestoreKeepsTheSharedSettings",
	"use the operator or admin role":                    "TestRightsThroughEveryKindOfNode",
	"submit as root":                                    "TestJobsFromNodesRunAsTheCaller",
	"create tokens that outlast `api.login_token_life`": "TestNoCredentialCreatesAStrongerToken",

	"act as other users":               "TestOnlyServiceTokensActForUsers TestNobodySpeaksForOthersButControllers",
	"change the state outside the log": "TestOnlyControllersOfTheClusterSpeakRaft TestRightsOfEveryRole",
	"evade the audit log":              "TestAuditTrailHasWhoDidWhatAndWhoMayNot TestEverydayCallsAreThoseOfUsersOnTheirOwnJobs",
}

func TestEveryLimitOfARoleInTheThreatModelHasATest(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile(path.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	var tests strings.Builder
	for _, file := range goFiles(t) {
		if strings.HasPrefix(file, "core/") && strings.HasSuffix(file, "_test.go") {
			tests.WriteString(read(file))
		}
	}

	_, table, _ := strings.Cut(read("docs/security.md"), "| attacker with | can | cannot |\n| --- | --- | --- |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	claimed := map[string]bool{}
	for row := range strings.Lines(table) {
		cells := strings.Split(row, "|")
		attacker, cannot := strings.TrimSpace(cells[1]), strings.TrimSpace(cells[3])
		hasRole := attacker != "network access" && attacker != "an active plugin"
		if !hasRole || cannot == "" {
			continue
		}
		for claim := range strings.SplitSeq(cannot, "; ") {
			claimed[claim] = true
			if threatTests[claim] == "" {
				t.Errorf("no test shows that an attacker with %s cannot %s", attacker, claim)
			}
		}
	}
	for claim, names := range threatTests {
		if !claimed[claim] {
			t.Errorf("the threat model no longer has %q", claim)
		}
		for name := range strings.FieldsSeq(names) {
			if !strings.Contains(tests.String(), "func "+name+"(") {
				t.Errorf("%s, the test of %q, does not exist", name, claim)
			}
		}
	}
}
