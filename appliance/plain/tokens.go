package plain

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"sync"
)

// Lenient lets a [jsontext.Decoder] accept what encoding/json accepts.
//
//nolint:gochecknoglobals // never written
var Lenient = sync.OnceValue(func() jsontext.Options {
	return json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
})

// Tokens is a lenient decoder for a text in memory. It neither copies nor changes the text.
type Tokens struct {
	jsontext.Decoder
	text bytes.Buffer
}

//nolint:gochecknoglobals // a pool has no visible state
var idleTokens = sync.Pool{New: func() any { return new(Tokens) }}

// NewTokens returns a decoder at the beginning of text. The caller must call Release.
func NewTokens(text []byte) *Tokens {
	t := idleTokens.Get().(*Tokens)
	t.reset(text)
	return t
}

// Release ends the use of t.
func (t *Tokens) Release() {
	t.reset(nil)
	idleTokens.Put(t)
}

func (t *Tokens) reset(text []byte) {
	t.text = *bytes.NewBuffer(text)
	t.Reset(&t.text, Lenient())
}
