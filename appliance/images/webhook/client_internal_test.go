package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

func TestAnAnswerDoesNotShowSecrets(t *testing.T) {
	const key, inPath, inQuery = "the-signing-key", "secret-of-the-path", "secret-of-the-query"
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "no "+r.URL.String()+" for "+inPath+", "+inQuery+", "+key, http.StatusForbidden)
	}))
	defer s.Close()
	network := remote.NewNetwork()
	c := client{over: network.Within(&http.Transport{}, remote.ReachOwn)}
	defer c.close()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL+"/hook/"+inPath+"?k="+inQuery, nil)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(c.post(r, append(secretsIn(r.URL), key)))
	if want := "403: no (hidden)(hidden) for (hidden), (hidden), (hidden)"; !strings.HasSuffix(got, want) {
		t.Errorf("the error is %q, want it to end in %q", got, want)
	}
}

func TestAProgramMayHaveTheKeyWithOrWithoutTheMarksOfAnEditor(t *testing.T) {
	network := remote.NewNetwork()
	for _, c := range []struct {
		here, there string
		requests    int64 // for two events
		accepted    bool
	}{
		{"key\n", "key\n", 2, true},
		{"\ufeffkey\r\n", "key", 3, true},
		{"\xff\xfek\x00e\x00y\x00\r\x00\n\x00", "key", 3, true},
		{"key\n", "other", 4, false},
		{"key", "other", 2, false},
	} {
		var requests atomic.Int64
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			mac := hmac.New(sha256.New, []byte(c.there))
			_, _ = io.Copy(mac, r.Body)
			if r.Header.Get(signHeader) != fmt.Sprintf("sha256=%x", mac.Sum(nil)) {
				w.WriteHeader(http.StatusBadRequest) // as Flux does
			}
		}))
		to := client{over: network.Within(&http.Transport{}, remote.ReachOwn)}
		for range 2 {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, s.URL, strings.NewReader("event"))
			r.RequestURI = ""
			err := to.postSigned(t.Context(), r, []byte("event"), "hook", map[string][]byte{"secret": []byte(c.here)})
			if (err == nil) != c.accepted {
				t.Errorf("%q for %q: %v", c.here, c.there, err)
			}
		}
		to.close()
		s.Close()
		if got := requests.Load(); got != c.requests {
			t.Errorf("%q for %q: %d requests, want %d", c.here, c.there, got, c.requests)
		}
	}
}
