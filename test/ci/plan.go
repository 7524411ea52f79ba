package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// stage is one call of make.
type stage struct {
	name      string
	target    string   // empty: the name
	variables []string // NAME=VALUE, for make
	testFlags string   // for go test
	plain     bool     // its tests get no flags, not even -json, so the log has all of their output
	lane      lane

	// suites are the parts that can be chosen. Their values are joined in the make variable list.
	suites []suite
	list   string

	// exports is that list for every stage, whose tests may then leave out what this one runs.
	exports string
}

func (s stage) makeTarget() string { return cmp.Or(s.target, s.name) }

// suite is what is run or left out as a whole.
type suite struct {
	name  string
	value string
	files []string // beginnings of paths: it runs when one of them changes, and otherwise in rotation; nil: always
	long  bool     // it runs only for a release or by name
}

// request is what the command line asks for.
type request struct {
	all, release bool
	names        []string // of stages and suites
	change       change
}

// choice says whether a suite runs.
type choice struct {
	suite
	stage  string
	reason string // why it runs; empty: it is left out
}

// plan has the stages that run, with their variables.
type plan struct {
	base    string
	stages  []stage
	choices []choice
}

const always = "always"

func (q request) plan(stages []stage) (plan, error) {
	p := plan{base: q.change.base}
	for _, s := range stages {
		for _, one := range s.allSuites() {
			p.choices = append(p.choices, choice{suite: one, stage: s.name, reason: q.reasonToRun(s, one)})
		}
	}
	for _, name := range q.names {
		if !slices.ContainsFunc(p.choices, func(c choice) bool { return c.name == name || c.stage == name }) {
			return p, fmt.Errorf("unknown stage or suite %q: .ci/run -list has the names", name)
		}
	}
	if len(q.names) == 0 {
		p.rotate(q.change.commit)
	}

	var exported []string
	for _, s := range stages {
		values := p.valuesOf(s)
		if len(values) == 0 {
			continue
		}
		if s.list != "" {
			s.variables = append(slices.Clip(s.variables), s.list+"="+strings.Join(values, " "))
		}
		if s.exports != "" {
			exported = append(exported, s.exports+"="+strings.Join(values, " "))
		}
		p.stages = append(p.stages, s)
	}
	for i := range p.stages {
		p.stages[i].variables = slices.Concat(p.stages[i].variables, exported)
	}
	return p, nil
}

// allSuites gives a suite without a name that of its stage. A stage without suites is one that always runs.
func (s stage) allSuites() []suite {
	if len(s.suites) == 0 {
		return []suite{{name: s.name}}
	}
	named := slices.Clone(s.suites)
	for i := range named {
		named[i].name = cmp.Or(named[i].name, s.name)
	}
	return named
}

func (q request) reasonToRun(s stage, one suite) string {
	switch {
	case slices.Contains(q.names, one.name) || slices.Contains(q.names, s.name):
		return "named"
	case len(q.names) > 0:
		return ""
	case one.long && !q.release:
		return ""
	case one.files == nil && !one.long:
		return always
	case q.all || q.release:
		return "all were asked for"
	}
	for _, file := range q.change.files {
		if slices.ContainsFunc(one.files, func(prefix string) bool { return strings.HasPrefix(file, prefix) }) {
			return file + " changed"
		}
	}
	return ""
}

// rotate chooses one of the suites that would be left out.
func (p *plan) rotate(commit string) {
	var waiting []*choice
	for i, c := range p.choices {
		if c.reason == "" && !c.long {
			waiting = append(waiting, &p.choices[i])
		}
	}
	if len(waiting) > 0 {
		waiting[draw(commit, len(waiting))].reason = "in rotation"
	}
}

// valuesOf returns a value for each chosen suite of a stage.
func (p plan) valuesOf(s stage) (values []string) {
	for _, c := range p.choices {
		if c.stage == s.name && c.reason != "" {
			values = append(values, c.value)
		}
	}
	return values
}
