package manual

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// A Hit is a section that matches a search.
type Hit struct {
	Reference string `json:"reference"`
	Page      string `json:"page"`    // the title of the page
	Title     string `json:"title"`   // the title of the section
	Excerpt   string `json:"excerpt"` // the best matching text

	score float64
	query query
}

// A section's score is BM25 for its text, plus bonuses for its headings and its best passage.
// TestSearchAnswersOperators measures a change of these numbers.
const (
	saturation   = 1.2 // k1 of BM25
	lengthEffect = 0.5 // b of BM25

	headingWeight  = 1.3
	parentsWeight  = 0.7
	passageWeight  = 0.5
	coverageWeight = 0.3

	introFactor     = 0.8  // the introduction of a guide names many subjects, but has no steps
	firstTaskFactor = 1.15 // a guide begins with its most common task
	remedyFactor    = 1.4  // for the page about errors, if the query is an error
	generatedFactor = 0.6  // for a section of a generated page
	definesFactor   = 2.5  // instead, if the query has a name that the section defines

	// scoreMin is the share of the best score that a hit needs.
	scoreMin = 0.2
)

// Search returns the sections that match a question, some words or a pasted error, the best first. A section need not
// have all words.
func Search(text string) ([]Hit, error) {
	x, err := loadIndex()
	if err != nil {
		return nil, err
	}
	q := x.parseQuery(text)
	if x.isOffTopic(q) {
		return nil, nil
	}
	var hits []Hit
	best := 0.0
	for i, m := range x.match(q) {
		if m.score > 0 {
			hit := x.sections[i].rank(q, m)
			hits = append(hits, hit)
			best = max(best, hit.score)
		}
	}
	for i, hit := range hits {
		if hit.Reference == q.names[0] { // the name of a page
			hits[i].score = math.Inf(1)
		}
	}
	hits = slices.DeleteFunc(hits, func(h Hit) bool { return h.score < scoreMin*best })
	slices.SortStableFunc(hits, func(a, b Hit) int { return cmp.Compare(b.score, a.score) })
	return hits, nil
}

// A match has the scores of a section for a query.
type match struct {
	score    float64
	passages []float64
	words    float64 // the sum of the importance of the matching words
}

// match returns a match for each section.
func (x *index) match(q query) []match {
	all := make([]match, len(x.sections))
	for i, s := range x.sections {
		all[i].passages = make([]float64, len(s.passages))
	}
	for _, t := range q.terms {
		for i, o := range x.find(t) {
			all[i].score += t.importance * (o.text + headingWeight*o.places[inHeading] + parentsWeight*o.places[inParents])
			if t.kind == wordTerm {
				all[i].words += t.importance
			}
			for n := range all[i].passages {
				all[i].passages[n] += t.importance * o.places[n]
			}
		}
	}
	return all
}

// A termMatch has the scores of a section for one term. Each score is that of the term's best stem.
type termMatch struct {
	text   float64
	places map[int]float64 // by posting.passage
}

// find returns the matches of a term, by section.
func (x *index) find(t queryTerm) map[int]*termMatch {
	found := map[int]*termMatch{}
	for key, value := range t.stems {
		counts := map[int]float64{}
		for _, p := range x.postings[key] {
			m := found[p.section]
			if m == nil {
				m = &termMatch{places: map[int]float64{}}
				found[p.section] = m
			}
			m.places[p.passage] = max(m.places[p.passage], value*p.weight)
			if p.passage != inParents {
				counts[p.section] += p.weight
			}
		}
		for section, count := range counts {
			found[section].text = max(found[section].text, value*x.frequency(section, count))
		}
	}
	return found
}

// frequency returns the term frequency of BM25. Repetitions count less and less, and so do words in long sections.
func (x *index) frequency(section int, count float64) float64 {
	relativeLength := float64(x.sections[section].length) * float64(len(x.sections)) / float64(x.length)
	return count * (saturation + 1) / (count + saturation*(1-lengthEffect+lengthEffect*relativeLength))
}

// rank returns the section as a hit, with its final score and its excerpt.
func (s indexedSection) rank(q query, m match) Hit {
	hit := s.hit
	hit.query, hit.score = q, m.score
	if len(m.passages) > 0 {
		best := slices.Max(m.passages)
		hit.score += passageWeight * best
		hit.Excerpt = q.excerpt(s.passages[slices.Index(m.passages, best)])
	}
	hit.score *= math.Sqrt(1 + m.words) // several words of the query say more than one rare word
	hit.score *= 1 + coverageWeight*s.headingCoverage(q)
	switch {
	case s.generated && slices.ContainsFunc(q.names, s.defines):
		hit.score *= definesFactor
	case s.generated:
		hit.score *= generatedFactor
	case q.isError && strings.HasPrefix(hit.Reference, "troubleshooting#"):
		hit.score *= remedyFactor
	case s.position == 0:
		hit.score *= introFactor
	case s.position == 1:
		hit.score *= firstTaskFactor
	}
	return hit
}

// headingCoverage returns the share of the heading's words that the query has. A heading with further words is about a
// narrower subject.
func (s indexedSection) headingCoverage(q query) float64 {
	covered := 0.0
	for _, key := range s.heading {
		if q.hasWord(key) {
			covered++
		}
	}
	const wordsMin = 2 // one word says too little
	return covered / float64(max(len(s.heading), wordsMin))
}

// defines reports whether a name is the section's heading, or the first cell of one of its rows.
func (s indexedSection) defines(name string) bool {
	return len(s.passages) > 0 && strings.EqualFold(s.hit.Title, name) ||
		slices.ContainsFunc(s.passages, func(passage string) bool {
			cell, _, isRow := strings.Cut(passage, cellSeparator)
			return isRow && strings.EqualFold(cell, name)
		})
}
