package bundle

import (
	"encoding/json"
	"testing"
)

func TestAnExtensionKeepsTheProgram(t *testing.T) {
	const usual = `{"Cmd":["serve","/new"],"Entrypoint":["opm"]}`
	x := extender{Command: []string{"serve", "/new"}}
	for _, c := range []struct{ old, want string }{
		{`{"Entrypoint":["opm"],"Cmd":["serve","/old"]}`, usual},
		{`{"Entrypoint":["opm","serve"],"Cmd":["/old"]}`, usual},
		{`{"Entrypoint":["opm","serve","/old","--cache-dir=/cache"]}`, usual},
		{`{"Cmd":["opm","serve","/old"]}`, `{"Cmd":["opm","serve","/new"]}`},
		{`{}`, `{"Cmd":["serve","/new"]}`},
	} {
		run, err := fieldsOf([]byte(c.old))
		if err != nil {
			t.Fatal(err)
		}
		if err := x.setCommand(run, []byte(`{"config":`+c.old+`}`)); err != nil {
			t.Fatal(err)
		}
		if got, err := json.Marshal(run); string(got) != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.old, got, err, c.want)
		}
	}
}
