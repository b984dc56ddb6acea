package meta

import (
	"encoding/json"
	"unicode"
	"unicode/utf8"
)

// The types in this file have two JSON names for each field. At first there was only the Go name, and programs read
// it.

// MarshalJSON implements [json.Marshaler].
func (e TagEvent) MarshalJSON() ([]byte, error) {
	type plain TagEvent
	return bothNames(plain(e))
}

// MarshalJSON implements [json.Marshaler].
func (r TagRule) MarshalJSON() ([]byte, error) {
	type plain TagRule
	return bothNames(plain(r))
}

// MarshalJSON implements [json.Marshaler].
func (d Deleted) MarshalJSON() ([]byte, error) {
	type plain Deleted
	if d.Tags == nil {
		d.Tags = []Tag{}
	}
	return bothNames(struct {
		plain
		Repository RepoName `json:"repository"` // the name of this field in other lists
	}{plain(d), d.Repo})
}

// MarshalJSON implements [json.Marshaler].
func (p Problem) MarshalJSON() ([]byte, error) {
	type plain Problem
	return bothNames(plain(p))
}

// MarshalJSON implements [json.Marshaler].
func (s Stats) MarshalJSON() ([]byte, error) {
	type plain Stats
	return bothNames(plain(s))
}

// bothNames encodes a struct without JSON names. Each field gets its Go name and also its name in lower camel case.
func bothNames(plain any) ([]byte, error) {
	text, err := json.Marshal(plain)
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	both := make(map[string]json.RawMessage, 2*len(fields))
	for name, value := range fields {
		first, size := utf8.DecodeRuneInString(name)
		both[name] = value
		both[string(unicode.ToLower(first))+name[size:]] = value
	}
	return json.Marshal(both)
}
