package daemon

import (
	"os"
	"testing"
)

func TestTheOperatorsGODEBUGOverridesTheRangeLimit(t *testing.T) {
	for own, want := range map[string]string{
		"":                             "httpservecontentmaxranges=4096",
		"tlsmlkem=0":                   "httpservecontentmaxranges=4096,tlsmlkem=0",
		"httpservecontentmaxranges=10": "httpservecontentmaxranges=4096,httpservecontentmaxranges=10",
	} {
		t.Setenv("GODEBUG", own)
		if err := allowManyRanges(); err != nil {
			t.Fatal(err)
		}
		if got := os.Getenv("GODEBUG"); got != want {
			t.Errorf("GODEBUG=%s became %s, want %s", own, got, want)
		}
	}
}
