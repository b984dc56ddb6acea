package cli

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls/certfile"
)

// unsplitStrings are the values of a repeatable flag. Unlike those of [cli.StringSliceFlag], they are not split at
// commas.
type unsplitStrings []string

// Set implements [cli.Generic].
func (s *unsplitStrings) Set(text string) error {
	*s = append(*s, text)
	return nil
}

// String implements [cli.Generic].
func (s *unsplitStrings) String() string { return "" }

func wholeTextsOf(c *cli.Context, flag string) []string {
	if t, is := c.Generic(flag).(*unsplitStrings); is {
		return *t
	}
	return nil
}

func quotaFields(c *cli.Context, name string) (map[string]any, error) {
	hard := map[string]string{}
	for _, text := range c.StringSlice("hard") {
		key, value, is := strings.Cut(text, "=")
		if !is {
			return nil, cmdutil.Usagef("--hard %q: expected RESOURCE=QUANTITY, for example storage=10Gi", text)
		}
		hard[key] = value
	}
	if len(hard) == 0 {
		return nil, cmdutil.Usagef("give the limits, for example --hard storage=10Gi")
	}
	spec := map[string]any{"hard": hard}
	if repository := c.String("repository"); repository != "" {
		spec["repository"] = repository
	} else {
		spec["namespace"] = cmp.Or(c.String("namespace"), name)
	}
	return map[string]any{"spec": spec}, nil
}

func configMapFields(c *cli.Context, _ string) (map[string]any, error) {
	content, err := fromData(c)
	if err != nil {
		return nil, err
	}
	texts := map[string]string{}
	for key, value := range content {
		value, err := plain.CheckedText(key, value)
		if err != nil {
			return nil, err
		}
		if !utf8.Valid(value) {
			return nil, fmt.Errorf("%s is not a text file, and a ConfigMap can only hold text", key)
		}
		texts[key] = string(value)
	}
	return map[string]any{"data": texts}, nil
}

// secretFields returns a function that builds the fields of a Secret of secretType. data reads the content of the
// Secret from the flags.
func secretFields(
	secretType string, data func(*cli.Context) (map[string][]byte, error),
) func(*cli.Context, string) (map[string]any, error) {
	return func(c *cli.Context, _ string) (map[string]any, error) {
		content, err := data(c)
		o := map[string]any{"data": content}
		if secretType != "" {
			o["type"] = secretType
		}
		return o, err
	}
}

// fromData reads --from-file and --from-literal.
func fromData(c *cli.Context) (map[string][]byte, error) {
	data := map[string][]byte{}
	add := func(key string, value []byte) error {
		if _, twice := data[key]; twice {
			return cmdutil.Usagef("the key %q is given twice", key)
		}
		data[key] = value
		return nil
	}
	for _, text := range wholeTextsOf(c, "from-file") {
		key, file, named := strings.Cut(text, "=")
		if !named {
			key, file = filepath.Base(text), text
		}
		value, err := plain.ReadBytes(file, objectBytesMax)
		if err == nil {
			err = add(key, value)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, text := range wholeTextsOf(c, "from-literal") {
		key, value, named := strings.Cut(text, "=")
		if !named {
			return nil, cmdutil.Usagef("--from-literal %q: expected KEY=VALUE", text)
		}
		if err := add(key, []byte(value)); err != nil {
			return nil, err
		}
	}
	if len(data) == 0 {
		return nil, cmdutil.Usagef("give the content with --from-file or --from-literal")
	}
	return data, nil
}

// fromPair reads a certificate and its key.
func fromPair(c *cli.Context) (map[string][]byte, error) {
	if c.String("cert") == "" || c.String("key") == "" {
		return nil, cmdutil.Usagef("give --cert and --key")
	}
	pair, err := certfile.ReadPair(c.String("cert"), c.String("key"), time.Now())
	if err != nil {
		return nil, err
	}
	cert, key, err := pair.PEM()
	return map[string][]byte{"tls.crt": cert, "tls.key": key}, err
}

// readValue reads a text file whose content becomes a value in an object.
func readValue(file string) ([]byte, error) {
	b, err := plain.ReadBytes(file, objectBytesMax)
	if err != nil {
		return nil, err
	}
	return plain.CheckedText(file, b)
}

// fromLogin reads one login from the flags, or several logins from an auth file of podman or docker.
func fromLogin(c *cli.Context) (map[string][]byte, error) {
	const key = ".dockerconfigjson"
	server := c.String("docker-server")
	name := c.String("docker-username")
	password := c.String("docker-password")
	if file := c.String("from-file"); file != "" {
		if server != "" || name != "" {
			return nil, cmdutil.Usagef("--from-file already has the credentials; omit --docker-server and --docker-username")
		}
		text, err := readValue(strings.TrimPrefix(file, key+"="))
		if err != nil {
			return nil, err
		}
		var logins struct{ Auths map[string]map[string]any }
		if err = plain.UnmarshalJSON(text, &logins); errors.As(err, new(*plain.Typo)) {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		for _, login := range logins.Auths {
			if len(login) > 0 { // an entry is empty if a credential helper has the password
				return map[string][]byte{key: text}, err
			}
		}
		return nil, fmt.Errorf("%s has no credentials; give --docker-server and --docker-username instead", file)
	}
	if server == "" || name == "" {
		return nil, cmdutil.Usagef("give --docker-server and --docker-username, or --from-file")
	}
	var err error
	switch in, ok := c.App.Reader.(*os.File); {
	case password != "":
	case ok && term.IsTerminal(int(in.Fd())):
		_, password, err = askLogin(c, server, name)
	default:
		password, err = readSecret(c.App.Reader)
	}
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(map[string]any{"auths": map[string]any{server: map[string]string{
		"username": name, "password": password, "auth": base64.StdEncoding.EncodeToString([]byte(name + ":" + password)),
	}}})
	return map[string][]byte{key: text}, err
}
