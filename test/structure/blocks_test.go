package structure

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/config"
)

var hclBlocks = regexp.MustCompile("(?ms)^```hcl\n(.*?)^```$")

// withTLS is what blocks about the network may leave out.
const withTLS = "\ntls {\n  ca   = \"ca.pem\"\n  cert = \"own.pem\"\n  key  = \"own.key\"\n}\n"

// TestConfigurationInTheManualIsValid reads every block of HCL as a file of its own: a configuration, shared settings or a specification.
func TestConfigurationInTheManualIsValid(t *testing.T) {
	for _, page := range pages(t) {
		for _, block := range hclBlocks.FindAllStringSubmatch(read(t, page), -1) {
			text := block[1]
			if !strings.Contains(text, "tls {") {
				text += withTLS
			}
			if shared, err := config.ParseShared(page, []byte(block[1])); err == nil && shared.Check() == nil {
				continue
			}
			_, noConfig := config.Parse(page, []byte(text))
			if _, noSpec := config.ParseSpec(page, []byte(block[1])); noConfig != nil && noSpec != nil {
				t.Errorf("%s has a block that is no configuration:\n%v\nand no specification:\n%v\n%s", page, noConfig, noSpec, block[1])
			}
		}
	}
}

// TestOneFileServesTheMachinesOfTheManual takes the file that docs/deployment.md copies to controllers and nodes.
func TestOneFileServesTheMachinesOfTheManual(t *testing.T) {
	_, after, _ := strings.Cut(read(t, "docs/deployment.md"), "One `config.hcl` serves all five:")
	block := hclBlocks.FindStringSubmatch(after)
	if block == nil {
		t.Fatal("docs/deployment.md has no such file any more")
	}
	for _, name := range []string{"ctl-1", "ctl-2", "ctl-3", "n001", "n002"} {
		c, err := config.Parse("config.hcl", []byte("name = \""+name+"\"\n"+block[1]))
		if err != nil {
			t.Fatal(err)
		}
		if err := c.CheckAgent(); err != nil {
			t.Errorf("agent %s: %v", name, err)
		}
		if strings.HasPrefix(name, "ctl-") && (c.CheckController() != nil || !slices.Contains(c.Raft.Peers, c.AdvertiseRaft())) {
			t.Errorf("controller %s advertises %s, which its peers do not know: %v", name, c.AdvertiseRaft(), c.CheckController())
		}
	}
}
