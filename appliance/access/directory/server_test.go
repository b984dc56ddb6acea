package directory_test

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	ber "github.com/go-asn1-ber/asn1-ber"
	goldap "github.com/go-ldap/ldap/v3"
)

const (
	base = "dc=example"
	// sizeLimit is the most entries that a search returns.
	sizeLimit = 10
)

// attrs are the attributes of an entry. Spaces separate the values.
type attrs map[string]string

// A server is a small LDAP directory. test/directories has the real ones.
type server struct {
	listener net.Listener

	mu     sync.Mutex // guards the fields below
	users  map[string]user
	others map[string]attrs // by DN
	binds  int
	onBind func()
	hangs  func(op *ber.Packet) bool // selects the operations that get no response
	down   bool                      // it closes each connection at the next request
}

type user struct {
	password string
	disabled bool
	more     attrs
	code     int    // if not 0, the result of each bind
	message  string // with code
}

// newServer returns a directory in which each user has the password "right".
func newServer(names ...string) *server {
	s := &server{users: map[string]user{}, others: map[string]attrs{"": {"namingContexts": base}}, onBind: func() {}}
	for _, name := range names {
		s.users[name] = user{password: "right"}
	}
	return s
}

// startServer is newServer with a listener.
func startServer(t *testing.T, names ...string) *server {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	s := newServer(names...)
	s.listener = l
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

// put creates or replaces a user.
func (s *server) put(name string, u user) { s.change(func() { s.users[name] = u }) }

// putGroup creates or replaces a POSIX group.
func (s *server) putGroup(name string, more attrs) {
	a := attrs{"objectClass": "posixGroup", "cn": name}
	maps.Copy(a, more)
	s.change(func() { s.others["cn="+name+","+base] = a })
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
	case s.hangs != nil && s.hangs(op):
		return []*ber.Packet{}
	case op.Tag == goldap.ApplicationBindRequest:
		s.binds++
		s.onBind()
		name := strings.TrimSuffix(strings.TrimPrefix(op.Children[1].Data.String(), "uid="), ","+base)
		code := goldap.LDAPResultInvalidCredentials
		u := s.users[name]
		if u.password == op.Children[2].Data.String() {
			code = goldap.LDAPResultSuccess
		}
		answers = append(answers, result(goldap.ApplicationBindResponse, cmp.Or(u.code, code), u.message))
	case op.Tag == goldap.ApplicationSearchRequest:
		answers = s.search(op.Children[0].Data.String(), op.Children[1].Value != int64(0), op.Children[6])
		code := goldap.LDAPResultSuccess
		if len(answers) > sizeLimit {
			answers, code = answers[:sizeLimit], goldap.LDAPResultSizeLimitExceeded
		}
		answers = append(answers, result(goldap.ApplicationSearchResultDone, code, ""))
	}
	return answers
}

// search returns the entries that match a filter, sorted by DN.
func (s *server) search(below string, deep bool, filter *ber.Packet) (found []*ber.Packet) {
	all := maps.Clone(s.others)
	for name, u := range s.users {
		a := attrs{"uid": name, "entryUUID": "id-" + name}
		if u.disabled {
			a["nsAccountLock"] = "true"
		}
		maps.Copy(a, u.more)
		all["uid="+name+","+base] = a
	}
	for _, dn := range slices.Sorted(maps.Keys(all)) {
		if (dn == below || deep && strings.HasSuffix(dn, below)) && all[dn].match(filter) {
			found = append(found, entry(dn, all[dn]))
		}
	}
	return found
}

func (a attrs) match(filter *ber.Packet) bool {
	parts := filter.Children
	switch filter.Tag {
	case goldap.FilterAnd:
		return !slices.ContainsFunc(parts, func(part *ber.Packet) bool { return !a.match(part) })
	case goldap.FilterOr:
		return slices.ContainsFunc(parts, a.match)
	case goldap.FilterNot:
		return !a.match(parts[0])
	case goldap.FilterEqualityMatch:
		return slices.Contains(strings.Fields(a[parts[0].Data.String()]), parts[1].Data.String())
	default: // (objectClass=*)
		return true
	}
}

func entry(dn string, attributes attrs) *ber.Packet {
	list := ber.NewSequence("")
	for name, all := range attributes {
		values := ber.Encode(ber.ClassUniversal, ber.TypeConstructed, ber.TagSet, nil, "")
		for value := range strings.FieldsSeq(all) {
			values.AppendChild(text(value))
		}
		list.AppendChild(fill(ber.NewSequence(""), text(name), values))
	}
	return fill(operation(goldap.ApplicationSearchResultEntry), text(dn), list)
}

func result(tag ber.Tag, code int, message string) *ber.Packet {
	number := ber.NewInteger(ber.ClassUniversal, ber.TypePrimitive, ber.TagEnumerated, code, "")
	return fill(operation(tag), number, text(""), text(message))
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
