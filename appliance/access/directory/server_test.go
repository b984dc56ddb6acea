package directory_test

import (
	"net"
	"strings"
	"sync"
	"testing"

	ber "github.com/go-asn1-ber/asn1-ber"
	goldap "github.com/go-ldap/ldap/v3"
)

const base = "dc=example"

// A server is a small LDAP directory without groups. test/directories has the real ones.
type server struct {
	listener net.Listener

	mu    sync.Mutex // guards the fields below
	users map[string]user
	binds int
	down  bool // it closes each connection at the next request
}

type user struct {
	password string
	disabled bool
}

// startServer starts a directory in which each user has the password "right".
func startServer(t *testing.T, names ...string) *server {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	s := &server{listener: l, users: map[string]user{}}
	for _, name := range names {
		s.users[name] = user{password: "right"}
	}
	go func() { // ends with the listener
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go s.serve(c) // ends when the client closes
		}
	}()
	return s
}

// change calls f between two requests.
func (s *server) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *server) serve(c net.Conn) {
	defer c.Close()
	for request, err := ber.ReadPacket(c); err == nil; request, err = ber.ReadPacket(c) {
		var answers []*ber.Packet
		s.change(func() { answers = s.answer(request.Children[1]) })
		if answers == nil {
			return
		}
		for _, a := range answers {
			_, _ = c.Write(fill(ber.NewSequence(""), request.Children[0], a).Bytes()) // the next read fails, too
		}
	}
}

// answer returns the answers to an operation, or nil to close the connection.
func (s *server) answer(op *ber.Packet) (answers []*ber.Packet) {
	switch {
	case s.down:
	case op.Tag == goldap.ApplicationBindRequest:
		s.binds++
		name := strings.TrimSuffix(strings.TrimPrefix(op.Children[1].Data.String(), "uid="), ","+base)
		code := goldap.LDAPResultInvalidCredentials
		if s.users[name].password == op.Children[2].Data.String() {
			code = goldap.LDAPResultSuccess
		}
		answers = append(answers, result(goldap.ApplicationBindResponse, code))
	case op.Tag == goldap.ApplicationSearchRequest:
		filter, _ := goldap.DecompileFilter(op.Children[6]) // a bad filter finds nothing
		answers = append(s.search(op.Children[0].Data.String(), filter),
			result(goldap.ApplicationSearchResultDone, goldap.LDAPResultSuccess))
	}
	return answers
}

// search returns the users whose name or ID is in the filter.
func (s *server) search(below, filter string) (found []*ber.Packet) {
	if below == "" {
		return []*ber.Packet{entry("", map[string]string{"namingContexts": base})}
	}
	for name, u := range s.users {
		if strings.Contains(filter, "(uid="+name+")") || strings.Contains(filter, "(entryUUID=id-"+name+")") {
			attributes := map[string]string{"uid": name, "entryUUID": "id-" + name}
			if u.disabled {
				attributes["nsAccountLock"] = "true"
			}
			found = append(found, entry("uid="+name+","+base, attributes))
		}
	}
	return found
}

func entry(dn string, attributes map[string]string) *ber.Packet {
	list := ber.NewSequence("")
	for name, value := range attributes {
		values := ber.Encode(ber.ClassUniversal, ber.TypeConstructed, ber.TagSet, nil, "")
		list.AppendChild(fill(ber.NewSequence(""), text(name), fill(values, text(value))))
	}
	return fill(operation(goldap.ApplicationSearchResultEntry), text(dn), list)
}

func result(tag ber.Tag, code int) *ber.Packet {
	number := ber.NewInteger(ber.ClassUniversal, ber.TypePrimitive, ber.TagEnumerated, code, "")
	return fill(operation(tag), number, text(""), text(""))
}

func operation(tag ber.Tag) *ber.Packet {
	return ber.Encode(ber.ClassApplication, ber.TypeConstructed, tag, nil, "")
}

func text(s string) *ber.Packet {
	return ber.NewString(ber.ClassUniversal, ber.TypePrimitive, ber.TagOctetString, s, "")
}

func fill(p *ber.Packet, children ...*ber.Packet) *ber.Packet {
	for _, c := range children {
		p.AppendChild(c)
	}
	return p
}
