package config

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
)

// Peers lets new data directories form one cluster by themselves. All machines have the same Peers. After a node has
// joined, it uses the addresses only to search for members that do not answer.
type Peers struct {
	// Addresses are the addresses of all nodes, host:port, including this one. One name can stand for several nodes.
	Addresses []string
	// Expect is the number of nodes that must answer before one of them founds the cluster. Default the number of
	// Addresses, if there are several.
	Expect int
	// Secret is the cluster secret, as [NewClusterSecret] returns it. SecretFile is a file with the secret. SecretName is
	// a Kubernetes Secret in the namespace of this pod; the node creates the secret there if it does not exist.
	Secret, SecretFile, SecretName string
}

// HasPeerPort reports whether other nodes can connect to this one.
func (c Config) HasPeerPort() bool { return c.TLS != TLSOff || c.PeerListen != "" }

// formConflicts returns what is wrong with Peers, alone or with other settings.
func (c Config) formConflicts() []Conflict {
	found := slices.Concat(c.Peers.secretConflicts(), c.Peers.addressConflicts())
	if len(c.Peers.Addresses) == 0 {
		return found
	}
	if c.Join != "" {
		found = append(found, Conflict{
			[]string{"peers", "join"},
			"a new node either finds its cluster among peers, or joins it with a token; remove one of them",
		})
	}
	if !c.HasPeerPort() {
		found = append(found, Conflict{
			[]string{"peers", "tls", "peer-listen"},
			"nodes need TLS to connect to each other; set peer-listen to an address for them, or set tls to self",
		})
	}
	return found
}

func (p Peers) secretConflicts() (found []Conflict) {
	conflict := func(text string, keys ...string) { found = append(found, Conflict{keys, text}) }
	switch {
	case p.Secret != "" && p.SecretFile != "":
		conflict("give the secret or a file with it, not both", "cluster-secret", "cluster-secret-file")
	case p.SecretName != "" && p.Secret+p.SecretFile != "":
		conflict("give the secret or the name of a Kubernetes Secret, not both", "cluster-secret-name", "cluster-secret",
			"cluster-secret-file")
	case p.Secret != "":
		if _, err := ParseClusterSecret(p.Secret); err != nil {
			conflict(err.Error(), "cluster-secret")
		}
	case p.SecretFile+p.SecretName == "" && len(p.Addresses) > 0:
		conflict("nodes need a common secret to accept each other; make one with skerry cluster secret, "+
			"and give it to all nodes", "cluster-secret", "cluster-secret-file", "peers")
	}
	return found
}

func (p Peers) addressConflicts() (found []Conflict) {
	conflict := func(text string, keys ...string) { found = append(found, Conflict{keys, text}) }
	for _, a := range p.Addresses {
		if host, port, err := net.SplitHostPort(a); err != nil || host == "" || port == "" {
			conflict(fmt.Sprintf("%q: expected host:port, such as n1.example.com:5000", a), "peers")
		}
	}
	if p.Expect > 0 && len(p.Addresses) == 0 {
		conflict("there are no peers to wait for; set peers, or remove expect", "expect", "peers")
	}
	if p.Expect == 0 && len(p.Addresses) == 1 {
		conflict("one name can stand for several nodes; set expect to the number of nodes", "expect", "peers")
	}
	return found
}

// JoinAddress returns the host and port in the setting join.
func JoinAddress(text string) (string, error) {
	invalid := fmt.Errorf("%q: expected https://HOST:PORT or HOST:PORT", text)
	if strings.Contains(text, "://") {
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "https" || u.Hostname() == "" || !validPort(cmp.Or(u.Port(), "443")) {
			return "", invalid
		}
		return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")), nil
	}
	if _, port, err := net.SplitHostPort(text); err != nil || !validPort(port) {
		return "", invalid
	}
	return text, nil
}

// CheckAddress returns an error if no other machine can connect to an address.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || net.ParseIP(host).IsUnspecified() || !validPort(port) {
		return fmt.Errorf("%q: expected the host and the port of a node, such as n1.example.com:5000", address)
	}
	return nil
}

// validPort reports whether a node can be dialed at a port.
func validPort(port string) bool {
	number, err := net.LookupPort("tcp", port)
	return err == nil && number > 0
}

// Expected returns the number of nodes that must answer before one of them founds the cluster.
func (p Peers) Expected() int {
	if p.Expect > 0 {
		return p.Expect
	}
	return len(p.Addresses)
}

// Entry returns the entry of Addresses for this node, which has the given host names and port. An entry matches if its
// host is one of the names or begins with one. Entry returns "" if no entry matches, or more than one.
func (p Peers) Entry(names []string, port string) string {
	found := ""
	for _, a := range p.Addresses {
		host, its, err := net.SplitHostPort(a)
		here := slices.ContainsFunc(names, func(name string) bool {
			return strings.HasPrefix(strings.ToLower(host)+".", strings.ToLower(name)+".")
		})
		switch {
		case err != nil || its != port || loopback(host) || !here || found == a:
		case found != "":
			return ""
		default:
			found = a
		}
	}
	return found
}

// Addresses returns the addresses in the settings, host:port, at which clients and other nodes reach this node. The
// node has the given host names. The host of an address may be empty.
func (c Config) Addresses(names []string) []string {
	own := c.Listen
	if c.PeerListen != "" {
		own = c.PeerListen
	}
	_, port, _ := net.SplitHostPort(own)
	return []string{c.Listen, c.Advertise, c.Peers.Entry(names, port)}
}
