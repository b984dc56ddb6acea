package outbound

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
)

// ProxyAdvice is the remedy for an invalid URL of a proxy.
const ProxyAdvice = "use http://USER:PASSWORD@HOST:PORT, and percent-encode special characters, such as %23 for #"

// A Proxy is an environment variable that names a proxy.
type Proxy struct {
	Variable string
	Address  string // scheme://host[:port], without credentials; "" if the value is invalid
}

// Proxies returns the variables that are in use, and those that are ignored because they are invalid.
func Proxies() (all []Proxy) {
	for _, spellings := range [][]string{{"HTTPS_PROXY", "https_proxy"}, {"HTTP_PROXY", "http_proxy"}} {
		for _, variable := range spellings { // in the order of net/http
			value := os.Getenv(variable)
			if value == "" {
				continue
			}
			p := Proxy{variable, ProxyAddress(value)}
			all = append(all, p)
			if p.Address != "" {
				break
			}
		}
	}
	return all
}

// ProxyAddress returns the [Proxy.Address] for the value of a variable.
func ProxyAddress(value string) string {
	if !strings.Contains(value, "://") {
		value = "http://" + value
	}
	u, err := url.Parse(value)
	if err != nil || u.Host == "" || strings.HasSuffix(u.Host, ":") {
		return ""
	}
	if strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") { // the apparent host is a part of the credentials
		return ""
	}
	if _, err := strconv.ParseUint(u.Port(), 10, 16); err != nil && u.Port() != "" {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

func invalidVariables() (names []string) {
	for _, p := range Proxies() {
		if p.Address == "" {
			names = append(names, p.Variable)
		}
	}
	return names
}

// ProxyWarnings describes each invalid variable. It quotes no part of a value, because any part can be the password.
func ProxyWarnings() (all []string) {
	for _, name := range invalidVariables() {
		all = append(all, name+" is not a valid URL, and is ignored: "+ProxyAdvice)
	}
	return all
}

// WithIgnoredProxies adds the first of the [ProxyWarnings], if there is one, to the error of a connection.
func WithIgnoredProxies(err error) error {
	if warnings := ProxyWarnings(); len(warnings) > 0 {
		return fmt.Errorf("%w (%s)", err, warnings[0])
	}
	return err
}

// ignoreInvalidProxies hides the invalid variables from net/http, which reads the environment only once. Otherwise it
// could take a part of the password for a host, send that to the DNS, and print it in errors. The variables return
// afterwards, for [Proxies] and for child processes.
func ignoreInvalidProxies() {
	hidden := map[string]string{}
	for _, name := range invalidVariables() {
		hidden[name] = os.Getenv(name)
		_ = os.Unsetenv(name) // the name is valid
	}
	_, _ = http.ProxyFromEnvironment(&http.Request{URL: &url.URL{}})
	for name, value := range hidden {
		_ = os.Setenv(name, value) // both came from the environment
	}
}
