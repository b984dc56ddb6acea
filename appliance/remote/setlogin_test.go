package remote_test

import (
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

func TestANewLoginReplacesOnlyThatOfItsRegistry(t *testing.T) {
	const (
		before = `{"https://index.docker.io/v1/":{"auth":"b2xk"},"docker.io/team":{"x":1},"*.io":{"sameAs":"a.b"}}`
		after  = `{"*.io":{"sameAs":"a.b"},"docker.io":{"username":"u","password":"p","auth":"dTpw"},` +
			`"docker.io/team":{"x":1}}`
	)
	for key, texts := range map[string][2]string{
		".dockercfg":        {before, after},
		".dockerconfigjson": {`{"auths":` + before + `,"more":1}`, `{"auths":` + after + `,"more":1}`},
	} {
		got, err := remote.WithLogin(map[string][]byte{key: []byte(texts[0])}, "docker.io", "u", "p")
		if err != nil || string(got[key]) != texts[1] {
			t.Errorf("%s: %s, %v; want %s", key, got, err, texts[1])
		}
		if _, err := remote.WithLogin(map[string][]byte{key: []byte("{")}, "docker.io", "u", "p"); err == nil {
			t.Errorf("an unreadable %s was overwritten", key)
		}
	}
}
