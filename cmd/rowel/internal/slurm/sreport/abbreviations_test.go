package sreport

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/abbrevtest"
)

func TestReleasedAbbreviationsKeepTheirMeaning(t *testing.T) {
	for kind, released := range map[string]string{
		"c": "Utilization AccountUtilizationByUser AU UserUtilizationByAccount UA AccountUtilizationByQOS AQ",
		"u": "TopUsage",
		"j": "SizesByAccount",
	} {
		abbrevtest.Keeps(t, released, 1, func(word string) string {
			q, err := parseQuery([]string{kind, word}, time.Now())
			if err != nil {
				return ""
			}
			return q.report.names
		})
	}
	for i, own := range []string{
		"", "accounts users", "accounts users", "accounts users partitions topcount", "accounts users partitions grouping",
		"accounts qos",
	} {
		abbrevtest.Keeps(t, "start end format clusters "+own, 1, func(word string) string {
			for option := range strings.FieldsSeq(commonOptions + reports[i].options) {
				if strings.HasSuffix(option, "=") && expand(word, option) != "" {
					return option
				}
			}
			return ""
		})
	}
}
