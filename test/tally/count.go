package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// An event is one line of go test -json; see "go doc test2json".
type event struct {
	Action  string
	Package string
	Test    string // empty: the event concerns the package
	Elapsed float64
	Output  string
}

// A stageResult is what the events of one stage said so far. The zero value is ready
// to use; it is owned by one goroutine.
type stageResult struct {
	name           string
	wall, cpu      time.Duration // set when the stage ends
	passed, failed int
	seen           bool // any event at all
	packages       map[string]*packageResult
	failures       []string // one line for each test or process that failed
}

// A packageResult is one test process, from its first event until it is reported.
type packageResult struct {
	name           string
	passed, failed int
	seconds        float64
	running        map[string]*strings.Builder // output by test; "" is the package's own
	problem        string                      // output of what failed
	failures       []string
}

// add takes e in and returns the package that e ends, or nil.
func (r *stageResult) add(e event) *packageResult {
	r.seen = true
	if e.Package == "" {
		return nil // build output: the package's own fail event follows
	}
	p := r.pkg(e.Package)
	switch e.Action {
	case "run":
		p.output(e.Test)
	case "output":
		p.output(e.Test).WriteString(e.Output)
	case "pass", "fail", "skip":
		if e.Test != "" {
			p.end(e.Test, e.Action == "pass")
			return nil
		}
		p.seconds = e.Elapsed
		p.close(e.Action == "fail")
		r.sum(p)
		delete(r.packages, e.Package)
		return p
	}
	return nil
}

// close ends the stage, whose command succeeded or not, and returns the
// packages that never ended: their process, or go test itself, was killed.
func (r *stageResult) close(ok bool) []*packageResult {
	var cut []*packageResult
	for _, name := range slices.Sorted(maps.Keys(r.packages)) {
		p := r.packages[name]
		p.close(true)
		r.sum(p)
		cut = append(cut, p)
	}
	r.packages = nil
	switch {
	case !ok && r.failed == 0:
		r.failed++
	case r.seen && r.passed+r.failed == 0:
		r.failed++
		r.failures = []string{"make " + r.name + " ran no test; check the packages, their build tags and the pattern"}
	case !r.seen && ok:
		r.passed++
	}
	return cut
}

func (r *stageResult) sum(p *packageResult) {
	r.passed += p.passed
	r.failed += p.failed
	r.failures = append(r.failures, p.failures...)
}

func (r *stageResult) pkg(name string) *packageResult {
	if r.packages == nil {
		r.packages = map[string]*packageResult{}
	}
	p := r.packages[name]
	if p == nil {
		p = &packageResult{name: name, running: map[string]*strings.Builder{}}
		r.packages[name] = p
	}
	return p
}

func (p *packageResult) output(test string) *strings.Builder {
	if p.running[test] == nil {
		p.running[test] = &strings.Builder{}
	}
	return p.running[test]
}

func (p *packageResult) end(test string, passed bool) {
	if passed {
		p.passed++
	} else {
		p.failed++
		p.problem += p.output(test).String()
		p.failures = append(p.failures, test+" in "+p.name+gist(p.output(test).String()))
	}
	delete(p.running, test)
}

// close ends the tests that are still running, as failures, and counts a
// failure of the process that no test accounts for.
func (p *packageResult) close(failed bool) {
	own := p.output("").String()
	delete(p.running, "")
	for _, test := range slices.Sorted(maps.Keys(p.running)) {
		p.end(test, false)
	}
	if failed && p.failed == 0 {
		p.failed++
		p.failures = append(p.failures, p.name+gist(own))
	}
	if p.failed > 0 {
		p.problem += own
	}
}

// message matches the first line of what a test logs, and of a panic or a report of the race detector.
var message = regexp.MustCompile(`(?m)^\s*((?:\w+\.go:\d+:|panic:|WARNING: DATA RACE).{0,200})`)

// gist returns the last messages in the output of a test, without those that only introduce a server's log.
func gist(output string) (text string) {
	var all []string
	for _, m := range message.FindAllStringSubmatch(output, -1) {
		if !strings.HasSuffix(m[1], ":") {
			all = append(all, m[1])
		}
	}
	for _, m := range all[max(0, len(all)-2):] {
		text += " | " + m
	}
	return text
}
