package agent

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/sites"
)

func TestOnlyAFreshAnswerOfTheCentreNamesItsCA(t *testing.T) {
	private, public, err := bundle.NewKey()
	otherPrivate, otherPublic, failed := bundle.NewKey()
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	for _, c := range []struct {
		name            string
		private, public []byte
		nonce, signed   string // nonce is added to the nonce of the request
		want            error
	}{
		{"the centre", private, public, "", "the CA", nil},
		{"another centre", otherPrivate, otherPublic, "", "the CA", errStranger},
		{"another signer", otherPrivate, public, "", "the CA", errStranger},
		{"an earlier answer", private, public, "earlier", "the CA", errStranger},
		{"a changed answer", private, public, "", "another CA", errStranger},
	} {
		centre := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var q sites.TrustRequest
			if err := json.NewDecoder(r.Body).Decode(&q); err != nil || r.Header.Get("Authorization") != "" {
				t.Errorf("the request has the headers %v: %v", r.Header, err)
			}
			q.Nonce += c.nonce
			signature, _ := bundle.SignText(string(c.private), sites.Trust{CA: c.signed}.Text(q))
			_ = json.NewEncoder(w).Encode(sites.Trust{CA: "the CA", PublicKey: string(c.public), Signature: signature})
		}))
		l := &Login{Site: "ship", URL: centre.URL, Secret: "secret", CentreKey: sites.HashKey(string(public))}
		ca, _, err := askTrust(t.Context(), nil, l)
		if !errors.Is(err, c.want) || (ca == "the CA") != (c.want == nil) {
			t.Errorf("%s: got %q and %v, want %v", c.name, ca, err, c.want)
		}
		centre.Close()
	}
}
