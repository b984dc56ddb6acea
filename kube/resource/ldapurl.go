package resource

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// An LDAPURL has the parts of one or more URLs of a directory (RFC 4516).
type LDAPURL struct {
	Servers []string // ldap://HOST:PORT or ldaps://HOST:PORT
	LDAPSearch
}

// An LDAPSearch selects the entries of users. An empty field means the default of the directory.
type LDAPSearch struct {
	Base, Attribute, Filter string
	OneLevel                bool // only the children of Base count, and not their children
}

var (
	// nextURL matches the start of a further URL. Other spaces are a part of a base or a filter.
	nextURL       = lazy.Regexp(`(?i)\s+(ldaps?://)`)
	attributeForm = lazy.Regexp(`^[A-Za-z][A-Za-z0-9-]*$`)
)

func checkAttribute(name string) error {
	if !attributeForm().MatchString(name) {
		return fmt.Errorf("%q: not the name of an attribute", name)
	}
	return nil
}

func parseLDAPURL(text string) (all LDAPURL, err error) {
	for i, one := range strings.Split(nextURL().ReplaceAllString(strings.TrimSpace(text), "\n$1"), "\n") {
		server, rest, err := cutLDAPServer(one)
		if err != nil {
			return all, err
		}
		search, err := parseLDAPSearch(rest)
		switch {
		case err != nil:
			return all, err
		case i == 0:
			all.LDAPSearch = search
		case rest != "" && search != all.LDAPSearch:
			return all, fmt.Errorf("%s has another search than the first URL; write base and filter only in the first", server)
		}
		all.Servers = append(all.Servers, server)
	}
	return all, nil
}

// cutLDAPServer returns the scheme, the host and the port of a URL, and the text after the slash.
func cutLDAPServer(text string) (server, rest string, err error) {
	scheme, rest, _ := strings.Cut(text, "://")
	host, rest, _ := strings.Cut(rest, "/")
	if strings.Contains(host, "@") {
		return "", "", errors.New("the URL must not contain credentials; set spec.bindDN and spec.bindPassword")
	}
	scheme = strings.ToLower(scheme)
	port := map[string]string{"ldap": "389", "ldaps": "636"}[scheme]
	u, err := url.Parse("//" + host)
	if err != nil || port == "" || u.Hostname() == "" || u.Host != host {
		return "", "", fmt.Errorf("%q: expected a URL such as ldaps://corp.example or ldaps://corp.example/BASE?uid", text)
	}
	port = cmp.Or(u.Port(), port)
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", "", fmt.Errorf("%q: expected a port from 1 to 65535", host)
	}
	return scheme + "://" + net.JoinHostPort(u.Hostname(), port), rest, nil
}

// parseLDAPSearch reads BASE?ATTRIBUTE?SCOPE?FILTER.
func parseLDAPSearch(text string) (s LDAPSearch, err error) {
	var parts [4]string
	given := strings.Split(strings.TrimRight(text, "?"), "?")
	if len(given) > len(parts) {
		return s, errors.New("nothing may follow the filter; write a question mark in a filter as %3F")
	}
	for i, part := range given {
		if parts[i], err = url.PathUnescape(part); err != nil {
			return s, fmt.Errorf("%w; write a percent sign as %%25", err)
		}
	}
	s.Base, s.Filter = parts[0], parts[3]
	if s.Attribute, _, _ = strings.Cut(parts[1], ","); s.Attribute != "" { // as in OpenShift, the first one counts
		if err := checkAttribute(s.Attribute); err != nil {
			return s, fmt.Errorf("%w; the order is BASE?ATTRIBUTE?SCOPE?FILTER", err)
		}
	}
	if s.OneLevel = strings.EqualFold(parts[2], "one"); !s.OneLevel && !strings.EqualFold(cmp.Or(parts[2], "sub"), "sub") {
		return s, fmt.Errorf("the scope is %q: expected sub or one; the order is BASE?ATTRIBUTE?SCOPE?FILTER", parts[2])
	}
	return s, nil
}
