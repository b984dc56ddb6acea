package lines_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"
)

// A mix is one way with several faults at once. [randomMix] has the values of each field.
type mix struct {
	way, list, line, limit string
	damage, symptom        string // which requests fail, and how
	others                 string // what other clients of the ship do
}

func (m mix) String() string {
	return strings.Join([]string{m.way, m.list, m.line, m.limit, m.damage, m.symptom, m.others}, ",")
}

func parseMix(text string) (m mix, err error) {
	fields := strings.ReplaceAll(text, ",", " ")
	_, err = fmt.Sscan(fields, &m.way, &m.list, &m.line, &m.limit, &m.damage, &m.symptom, &m.others)
	return m, err
}

// randomMix returns the faults of a seed. The seed does not fix the order of goroutines.
func randomMix(seed uint64) mix {
	r := rand.New(rand.NewPCG(seed, 0))
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	for {
		m := mix{
			way:   pick("import", "mirror", "site", "create", "load"),
			list:  pick("short", "short", "short", "long"),
			line:  pick("fast", "fast", "thin", "outages"),
			limit: pick("none", "none", "none", "429", "503", "connections", "downloads"),
			damage: pick("none", "flaky", "brief", "layer", "base", "row", "manifest", "storage",
				"mirror-brief", "mirror-dead", "origin-dead"),
			symptom: pick("closed", "500", "502", "503", "503", "late", "silent", "firewall"),
			others:  pick("none", "heads", "pulls", "joins", "job"),
		}
		if m.isBundle() {
			m.others = "none" // a command has its own client
		}
		if m.isPossible() {
			return m
		}
	}
}

func (m mix) isBundle() bool  { return m.way == "create" || m.way == "load" }
func (m mix) isCommand() bool { return m.isBundle() || m.way == "import" }
func (m mix) hasMirror() bool { return strings.Contains(m.damage, "-") }

func (m mix) failsSlowly() bool { return m.symptom == "late" || m.symptom == "silent" }

// isPossible reports whether the faults fit the way and each other.
func (m mix) isPossible() bool {
	passes := m.damage == "flaky" || strings.HasSuffix(m.damage, "brief")
	switch {
	case m.hasMirror() && m.way != "import" && m.way != "mirror":
		return false
	case m.list == "long" && m.line != "fast": // it would only cost CPU
		return false
	case m.symptom == "500": // it means that an object is damaged
		return m.way != "load" && !strings.HasSuffix(m.damage, "brief")
	case m.failsSlowly(), m.symptom == "firewall": // such requests would take all connections, or add up to a long outage
		return m.way != "load" && !passes && m.limit != "connections" && m.limit != "downloads"
	}
	return true
}

// length returns the number of images.
func (m mix) length() int {
	switch {
	case m.list == "short":
		return imageCount
	case m.damage == "storage":
		return 8 * imageCount
	}
	return 3 * imageCount
}

// fault returns the line and the limit, without the damage.
func (m mix) fault() fault {
	f := map[string]fault{"fast": {kbit: 2000}, "thin": faults["thin line"], "outages": faults["outages"]}[m.line]
	f.limit = map[string]func(http.Handler) http.Handler{
		"none":        func(registry http.Handler) http.Handler { return registry },
		"429":         requestLimit(http.StatusTooManyRequests),
		"503":         requestLimit(http.StatusServiceUnavailable),
		"connections": connectionLimit,
		"downloads":   downloadLimit,
	}[m.limit]
	return f
}

// usualTime returns a generous time for the work without the damage.
func (m mix) usualTime() time.Duration {
	bytes, requests := time.Minute, time.Duration(0)
	switch m.limit {
	case "429", "503":
		requests = 10 * time.Minute
	case "connections", "downloads":
		requests = 3 * time.Minute
	}

	if m.line != "fast" {
		bytes = 8 * time.Minute
	}
	if m.line == "outages" {
		requests *= 3
	}

	all := (bytes + requests) * time.Duration(m.length()/imageCount)
	if m.others != "none" {
		all *= 2
	}
	if m.hasMirror() { // each image has a signature, and two sources
		all *= 3
	}
	return all
}

// excusedTime returns what the exceptions of the laws add to each of their limits.
func (m mix) excusedTime() (d time.Duration) {
	manyObjects := m.damage == "row" || m.damage == "storage"
	switch {
	case m.damage == "storage" && (m.limit == "429" || m.limit == "503"):
		d = 6 * time.Minute // for the manifests of 32 images
	case manyObjects && m.limit != "none":
		d = 2 * time.Minute // for the attempts at ten objects
	}

	if m.line == "outages" { // the line is up for a third of the time, and an outage shows only after a silence
		d = 3*d + faults["outages"].down + 45*time.Second
	}
	if m.symptom == "silent" {
		d += 10 * time.Minute // for the first byte of a blob
	}

	fewSlots := m.limit != "none" || m.line == "outages"
	if fewSlots && manyObjects && m.failsSlowly() {
		d += 30 * time.Minute // three attempts at ten objects, one after the other
	}
	return d
}
