package auth

import (
	"net/http"
	"net/url"
	"strings"
)

// Exposes reports whether the client of r may send its Authorization header along if it is redirected to the URL to.
// Go's HTTP client does so for the requested host on any port, and for all subdomains of that host. containerd, docker
// and podman use that client. This matters because object stores refuse the header together with a signed URL.
func (f *Front) Exposes(r *http.Request, to string) bool {
	if r.Header.Get("Authorization") == "" {
		return false
	}
	u, err := url.Parse(to)
	if err != nil {
		return true
	}
	r = f.Original(r)
	asked, _ := f.address(r)
	return below(u.Hostname(), hostname(r.Host)) || below(u.Hostname(), asked.Hostname())
}

// below reports whether host is parent or a subdomain of parent.
func below(host, parent string) bool {
	host = strings.ToLower(host)
	parent = strings.ToLower(parent)
	return host == parent || strings.HasSuffix(host, "."+parent)
}
