package sites_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/sites"
)

func TestHandoversLeadOnlyForward(t *testing.T) {
	var private, public []string
	for range 4 {
		secret, open, err := bundle.NewKey()
		if err != nil {
			t.Fatal(err)
		}
		private, public = append(private, string(secret)), append(public, string(open))
	}
	handover := func(from, to int) sites.Handover {
		h := sites.Handover{PublicKey: public[to]}
		h.Signature, _ = bundle.SignText(private[from], h.Text())
		return h
	}
	first := sites.Handover{PublicKey: public[0]}
	chain := sites.Chain{first, handover(0, 1), handover(1, 2)}
	for name, c := range map[string]struct {
		chain       sites.Chain
		trusted, to int
		want        bool
	}{
		"the same key":           {nil, 1, 1, true},
		"one handover":           {chain, 1, 2, true},
		"two handovers":          {chain, 0, 2, true},
		"no handover":            {nil, 0, 1, false},
		"back":                   {chain, 2, 1, false},
		"an unknown key":         {chain, 3, 2, false},
		"a fork of an older key": {sites.Chain{first, handover(0, 3)}, 1, 3, false},
		"signed by an older key": {sites.Chain{first, handover(0, 1), handover(0, 3)}, 1, 3, false},
		"a gap":                  {sites.Chain{first, handover(3, 1), handover(1, 2)}, 0, 2, false},
	} {
		if got := c.chain.Leads(sites.HashKey(public[c.trusted]), public[c.to]); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}

func TestFingerprintsAsPeopleCopyThem(t *testing.T) {
	key := sites.HashKey("a key")
	for text, want := range map[string]string{
		key.Fingerprint(): "", string(key): "", ` "` + strings.ToUpper(key.Fingerprint()) + "\"\n": "",
		"sha256:" + string(key): "of a CA", key.Fingerprint()[:69]: "64 hexadecimal digits", "": "64 hexadecimal digits",
	} {
		got, err := sites.ParseFingerprint(text)
		if want == "" && got != key || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %q and %v, want %q", text, got, err, want)
		}
	}
}
