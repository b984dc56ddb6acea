package sites_test

import (
	"reflect"
	"testing"

	"skerry.dev/skerry/appliance/sites"
)

func TestATokenSurvivesAMailButNoCutOrTypo(t *testing.T) {
	want := sites.NewToken("ship-12", "sha256:ab", []byte("key"))
	text := want.Text()
	if got, err := sites.ParseToken(" " + text[:70] + "\r\n  " + text[70:] + "\n"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
	for i := range text {
		typo := []byte(text)
		typo[i] = 'A'
		for _, wrong := range []string{text[:i], string(typo)} {
			if got, err := sites.ParseToken(wrong); err == nil && !reflect.DeepEqual(got, want) {
				t.Errorf("%s gives another token", wrong)
			}
		}
	}
}

func TestTheSignatureOfAJoinCoversAllOfIt(t *testing.T) {
	token := sites.NewToken("ship", "", nil)
	join := token.Join(sites.NewSecret("ship"), []byte("key"))
	if !join.SignedBy(token.Public()) {
		t.Fatal("its own token has not signed the request")
	}
	if join.SignedBy(sites.NewToken("ship", "", nil).Public()) || join.SignedBy(nil) {
		t.Error("another token, or none, has signed the request")
	}
	site, secret, key := join, join, join
	site.Site, secret.SecretHash, key.PublicKey = "shop", sites.HashSecret("other"), "other"
	for _, changed := range []sites.Join{site, secret, key} {
		if changed.SignedBy(token.Public()) {
			t.Errorf("the signature fits %+v", changed)
		}
	}
}
