package core

import (
	"strings"
	"testing"
)

func TestConstraintTestsOneNode(t *testing.T) {
	tests := []struct {
		constraint string
		yes, no    string // nodes by commas, features by spaces
	}{
		{"a", "a,a b", "b"},
		{"a&b", "a b,c b a", "a,b"},
		{"a|b", "a,b", "c"},
		{"a&(b|c)", "a b,a c", "a,b c"},
		{"a&b|c", "a b,c", "a"},
		{"GPU_MEM:32GB,c++", "c++ GPU_MEM:32GB", "GPU_MEM:32GB,c++ GPU_MEM:16GB"},
		{"rack=r1&ib", "rack=r1 ib", "rack=r2 ib"},
	}
	for _, test := range tests {
		c, err := ParseConstraint(test.constraint)
		if err != nil || len(c.Options) != 1 || len(c.Counted) != 0 {
			t.Errorf("%s: %+v, %v", test.constraint, c, err)
			continue
		}
		for _, node := range strings.Split(test.yes, ",") {
			if !c.Options[0].Match(strings.Fields(node)) {
				t.Errorf("%s refuses a node with %s", test.constraint, node)
			}
		}
		for _, node := range strings.Split(test.no, ",") {
			if c.Options[0].Match(strings.Fields(node)) {
				t.Errorf("%s takes a node with %s", test.constraint, node)
			}
		}
	}
}

func TestConstraintInBracketsIsTheSameForAllNodes(t *testing.T) {
	c, err := ParseConstraint("ib&[r1|r2|r3]")
	if err != nil || len(c.Options) != 3 {
		t.Fatalf("%+v, %v", c, err)
	}
	if !c.Options[1].Match([]string{"r2", "ib"}) || c.Options[1].Match([]string{"r1", "ib"}) {
		t.Errorf("the second option is %+v", c.Options[1])
	}
}

func TestConstraintCountsNodes(t *testing.T) {
	for _, text := range []string{"gpu*2&fat*4", "[gpu*2&fat*4]"} {
		c, err := ParseConstraint(text)
		if err != nil || len(c.Options) != 0 || len(c.Counted) != 2 || c.Counted[0].Nodes != 2 || c.Counted[1].Nodes != 4 ||
			!c.Counted[1].Test.Match([]string{"fat"}) {
			t.Errorf("%s: %+v, %v", text, c, err)
		}
	}
}

func TestConstraintSaysWhatIsWrong(t *testing.T) {
	for _, text := range []string{
		"a&", "&a", "a b", "(a", "[a|b", "a)", "a*0", "a*x", "a*2|b*2", "a*2&b", "[a|b]|c", "a,", "!a",
		strings.Repeat("(", 1000), strings.Repeat("(a|b)&", 20) + "a",
	} {
		if c, err := ParseConstraint(text); KindOf(err) != Invalid {
			t.Errorf("%.40q: %+v, %v", text, c, err)
		}
	}
}

func FuzzParseConstraint(f *testing.F) {
	for _, text := range []string{"a&b", "[a|b]&c", "a*2&b*4", "((a))|b", "a&"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := ParseConstraint(text)
		if err == nil && text != "" && len(c.Options)+len(c.Counted) == 0 {
			t.Errorf("%q asks for nothing", text)
		}
	})
}
