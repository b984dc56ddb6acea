package server

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/registry"
)

// headPlain marks a request that came to the address of files-http, with the address for logins as its value. A header
// stays on a request that another node must answer. A client that sends it only loses its own login.
const headPlain = "Skerry-Files-Http"

// inFlightBytes limits the unacknowledged bytes of a connection to files-http. With more, iPXE hangs on some network
// cards.
const inFlightBytes = 256 << 10

// Sessions connects files with the web console.
type Sessions interface {
	// Resume returns r with the login of its session, or r itself if it has no valid session.
	Resume(r *http.Request) *http.Request
	// SignIn returns the path of the sign-in page, which leads back to r.
	SignIn(r *http.Request) string
}

// Files serves the requests below /files/ with h, which is the registry, within the limits of [Server.Limited].
func (s *Server) Files(h http.Handler, sessions Sessions) http.Handler {
	limited := s.Limited(h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var stranger http.HandlerFunc
		switch {
		case r.Header[headPlain] != nil:
			r.Header.Del("Authorization")
			r.Header.Del("Cookie")
			stranger = refusePlain
		case !fromBrowser(r):
			if r.Header["Cookie"] != nil && r.Header["Authorization"] == nil && !s.Settings.ConsoleOff {
				r = sessions.Resume(r)
			}
			stranger = challenge
		case s.Settings.ConsoleOff:
			stranger = refuseBrowser
		default:
			r = sessions.Resume(r)
			// A program that looks like a browser would follow a redirect, and save the sign-in page as the file.
			stranger = func(w http.ResponseWriter, r *http.Request) { registry.AskToSignIn(w, sessions.SignIn(r)) }
		}
		limited.ServeHTTP(w, r.WithContext(registry.WithStrangers(r.Context(), stranger)))
	})
}

// fromBrowser reports whether a browser has sent r. A browser must never get the challenge Basic, because it would
// remember the login, and send it with every request to the origin of the console. Over plain HTTP, browsers send no
// Sec-Fetch-Mode, and only the User-Agent shows them. Programs send some of the same headers: Java and pip ask for
// HTML, Node.js sends the mode cors, and PowerShell calls itself Mozilla.
func fromBrowser(r *http.Request) bool {
	mode := r.Header.Get("Sec-Fetch-Mode")
	if r.Header["Sec-Fetch-Site"] != nil || mode != "" && mode != "cors" {
		return true
	}
	page := strings.Contains(r.Header.Get("Accept"), "text/html")
	return strings.HasPrefix(r.UserAgent(), "Mozilla/") && (page || r.TLS == nil && r.Header["Accept-Language"] != nil)
}

// challenge asks a program for a login. The scheme is Basic, because curl, wget, apt and dnf know no tokens.
func challenge(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Www-Authenticate", `Basic realm="Skerry", charset="UTF-8"`)
	message := "authentication required: send a user name and a password, as with curl --user"
	if r.Header["Authorization"] != nil {
		message = "authentication required: wrong user name or password"
	}
	registry.Refuse(w, http.StatusUnauthorized, message)
}

func refuseBrowser(w http.ResponseWriter, _ *http.Request) {
	registry.Refuse(w, http.StatusForbidden,
		"the file requires authentication, and a browser cannot sign in because the console is off; "+
			"use curl --user or skerry download")
}

func refusePlain(w http.ResponseWriter, r *http.Request) {
	registry.Refuse(w, http.StatusForbidden,
		"this address serves only public files and ignores credentials; use "+
			r.Header.Get(headPlain)+r.URL.EscapedPath())
}

// PlainFiles returns the handler of the address of files-http. It passes GET and HEAD below /files/ to files, which
// must be a result of [Server.Files], without their login. public is the address of the public listener. If acme-http
// has the same address, acme answers its challenges.
func (s *Server) PlainFiles(files http.Handler, public net.Addr, acme func() http.Handler) http.Handler {
	files = s.Counted(files)
	front := s.Settings.Front()
	_, port, _ := net.SplitHostPort(public.String()) // a TCP address has one
	scheme := "https"
	if s.Settings.TLS == config.TLSOff {
		scheme = "http"
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		at, known := front.URL()
		if !known {
			at = url.URL{Scheme: scheme, Host: net.JoinHostPort((&url.URL{Host: r.Host}).Hostname(), port)}
		}
		r.Header.Set(headPlain, at.String())
		switch path := r.URL.Path; {
		case strings.HasPrefix(path, fileset.Root) && (r.Method == http.MethodGet || r.Method == http.MethodHead):
			files.ServeHTTP(w, r)
		case strings.HasPrefix(path, "/.well-known/acme-challenge/") && s.Settings.ACMEHTTP == s.Settings.FilesHTTP:
			acme().ServeHTTP(w, r)
		default:
			refusePlain(w, r)
		}
	})
}

// Gentle limits the bytes in flight on a connection to files-http. It is the ConnContext of that server.
func Gentle(ctx context.Context, c net.Conn) context.Context {
	if tcp, is := c.(*net.TCPConn); is {
		_ = tcp.SetWriteBuffer(inFlightBytes / 2) // Linux doubles the value; without the limit, most cards work, too
	}
	return ctx
}
