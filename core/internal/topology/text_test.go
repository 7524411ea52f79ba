package topology

import "testing"

func FuzzParse(f *testing.F) {
	for _, text := range []string{
		"SwitchName=s1 Nodes=n[1,3]\nSwitchName=s2 Nodes=n[2,4]\nSwitchName=top Switches=s[1-2]\n",
		"BlockName=b1 Nodes=n[1-2]\nBlockName=b2 Nodes=n[3-4]\nBlockSizes=2,4\n",
		`{"n[0-5]": "a/b", "n6": "/c"}`,
		"SwitchName=a\nSwitchName=b Switches=a",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := Parse(text)
		network, invalid := parsed.Resolve()
		if err != nil || invalid != nil || len(Conf(network)) == 0 {
			return
		}
		if _, err := Parse(string(Conf(network))); err != nil {
			t.Errorf("a policy cannot read\n%s: %v", Conf(network), err)
		}
	})
}
