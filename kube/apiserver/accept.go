package apiserver

import (
	"net/http"
	"strings"

	"github.com/munnerz/goautoneg"
)

// A mediaOffer is a form that an answer can have: a media type, with the parameters by which Kubernetes asks for
// another kind than that of the object.
type mediaOffer struct {
	mediaType          string
	as, group, version string // "" for the object itself
}

// An acceptRank is how much a client wants an offer. The zero value means not at all.
type acceptRank struct {
	quality   float64
	precision int // of the media range that has the quality
	place     int // of that range in the header
}

// before reports whether the client wants r more than other.
func (r acceptRank) before(other acceptRank) bool {
	switch {
	case r.quality != other.quality:
		return r.quality > other.quality
	case r.precision != other.precision:
		return r.precision > other.precision
	}
	return r.place < other.place
}

// choose returns the offer that the Accept headers of r prefer (RFC 9110, 12.5.1). If the client has no preference, it
// returns the first offer. If the client accepts none, it returns the first offer and false.
func choose(r *http.Request, offers ...mediaOffer) (chosen mediaOffer, ok bool) {
	var ranges []goautoneg.Accept
	clauses := clausesOf(r, "Accept")
	for _, clause := range clauses { // one by one, because the library does not keep their order
		ranges = append(ranges, goautoneg.ParseAccept(clause)...)
	}
	chosen, ok = offers[0], len(clauses) == 0
	var best acceptRank
	for _, o := range offers {
		if is := o.rankIn(ranges); is.quality > 0 && is.before(best) {
			chosen = o
			ok = true
			best = is
		}
	}
	return chosen, ok
}

// rankIn returns the rank from the most precise of the media ranges that include the offer.
func (o mediaOffer) rankIn(ranges []goautoneg.Accept) (r acceptRank) {
	main, sub, _ := strings.Cut(o.mediaType, "/")
	for place, a := range ranges {
		precision := 0
		switch {
		case !strings.EqualFold(a.Params["as"], o.as):
		case o.as != "" && (a.Params["g"] != o.group || a.Params["v"] != o.version):
		case a.Type == main && a.SubType == sub:
			precision = 3
		case a.Type == main && a.SubType == "*":
			precision = 2
		case a.Type == "*" && a.SubType == "*":
			precision = 1
		}
		if precision > r.precision {
			r = acceptRank{a.Q, precision, place}
		}
	}
	return r
}

// acceptsGzip reports whether the Accept-Encoding headers of r name gzip, and do not refuse it.
func acceptsGzip(r *http.Request) bool {
	for _, clause := range clausesOf(r, "Accept-Encoding") {
		if coding, weight, _ := strings.Cut(clause, ";q="); coding == "gzip" {
			return weight == "" || strings.Trim(weight, "0.") != ""
		}
	}
	return false
}

// clausesOf returns the items in all headers with a name, in lower case and without spaces and quotes.
func clausesOf(r *http.Request, name string) []string {
	all := strings.Map(func(c rune) rune {
		if c == ' ' || c == '\t' || c == '"' {
			return -1
		}
		return c
	}, strings.ToLower(strings.Join(r.Header.Values(name), ",")))
	return strings.FieldsFunc(all, func(c rune) bool { return c == ',' })
}
