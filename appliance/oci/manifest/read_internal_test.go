package manifest

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

func FuzzDescriptorIsDecodedAsByEncodingJSON(f *testing.F) {
	for _, seed := range []string{
		`{"mediaType":"a/b","digest":"c","size":1}`, `{ "size" : -0 }`, `{"size":1e3}`, `{"size":1.0}`, `{"size":"1"}`,
		`{"size":9223372036854775808}`, `{"size":true,"size":1}`, `{"size":1,"Size":2}`, `{"size":1,"digest":7}`,
		`{"size":1,"digest":"a","digest":null}`, `{"\u0073ize":1,"mediaType":"\\\"\/\\"}`, `{"size":1,"urls":["a"]}`,
		"{\"size\":1,\"mediaType\":\"\xff\"}", `{}`, `null`, `[1]`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if !json.Valid(text) {
			return
		}
		var p parsedManifest
		var got, want ocispec.Descriptor
		p.descriptor("config", bytes.TrimSpace(text), &got)
		err := json.Unmarshal(text, &want)
		if (p.wrong == nil) != (err == nil) || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v, %v", got, p.wrong, want, err)
		}
	})
}
