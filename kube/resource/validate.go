package resource

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	operatorv1 "github.com/openshift/api/operator/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

func logLevel(p *problems, path string, level operatorv1.LogLevel) {
	oneOf(p, path, level, "", operatorv1.Normal, operatorv1.Debug, operatorv1.Trace, operatorv1.TraceAll)
}

// oneOf reports a value that is not allowed. If "" is allowed, the field is optional.
func oneOf[S ~string](p *problems, path string, v S, allowed ...S) {
	if slices.Contains(allowed, v) {
		return
	}
	p.offer(path, choices{values: toStrings(allowed)})
	names := slices.DeleteFunc(toStrings(allowed), func(name string) bool { return name == "" })
	p.add(path, "%q: expected %s", v, strings.Join(names, ", "))
}

func toStrings[S ~string](values []S) []string {
	all := make([]string, len(values))
	for i, v := range values {
		all[i] = string(v)
	}
	return all
}

// matches reports a value that is set and does not match a regular expression.
func matches(p *problems, path, v, pattern, want string) {
	if v != "" && !regexp.MustCompile(pattern).MatchString(v) {
		p.add(path, "%q: expected %s", v, want)
	}
}

// webAddress reports a value that is set and is not an HTTP or HTTPS URL with a host.
func webAddress(p *problems, path, v string) {
	if v != "" && !hasHiddenPassword(v) && !isWebAddress(v) {
		p.add(path, "%q: expected a URL with scheme, such as https://host", hidePassword(v))
	}
}

func isWebAddress(v string) bool {
	u, err := url.Parse(v)
	return err == nil && u.Host != "" && slices.Contains([]string{"http", "https"}, u.Scheme)
}

func isHost(s string) bool { return len(validation.IsDNS1123Subdomain(strings.ToLower(s))) == 0 }
