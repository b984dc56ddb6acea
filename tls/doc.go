// Package tls manages the certificates of this server and of the nodes of its cluster.
//
// [OpenPublic] opens the certificates that clients see. [Public.Listen] returns a TLS listener for net/http, so no
// other package needs crypto/tls. The certificates have four sources:
//
//	own CA   castore.go, authority.go, localca.go, leaf.go: an authority in a directory,
//	         and a leaf under it for the names of this node
//	files    pair.go: a certificate and a key that another program renews
//	ACME     acme.go, renew.go, certmagic.go, storage.go, account.go, dns.go, dnsclient.go, tsig.go:
//	         one certificate for each name from an ACME server; until it is issued, the own CA's certificate
//	hosts    hosts.go: certificates for further names; they take precedence
//
// [Public.Run] checks every minute what has to be renewed or read again. An error is logged once and shown by
// [Public.Status]. The last good certificate stays in use; chain.go decides which one that is.
//
// Clients trust ca.crt once. The leaf can be replaced at any time without a change at the clients.
//
//	ca.key    the key of the authority, 0600. With this key, anyone can pose as any
//	          server to clients that trust ca.crt: back it up and keep it secret
//	ca.crt    the certificate of the authority, for clients; ca.previous is the one before a renewal
//	leaf.pem  certificate and key of this server, 0600, in one file so that they
//	          always match; issued again if it is lost
//
// The leaf spans 825 days, and is replaced after 60. It is also replaced if a name is missing, or if another
// authority signed it. A replacement needs no restart and interrupts no connection. Each leaf is valid both by the
// clock of this machine and at the true time (clock.go). A file that cannot be written stays in memory until it can.
//
// [Peers] is the trust between nodes. It needs only the files of the authority and is opened before everything else.
// Each node has these files and signs its own certificate:
//
//	peers.go      the trust of one cluster
//	nodecert.go   the certificate that identifies a node
//	nodekey.go    the key that only this node has
//	members.go    which nodes are accepted: by the authority, or only by their keys
//	rotate.go     replaces the authority
//	listener.go   one port for clients and nodes, told apart by ALPN
//	conn.go       connections of other nodes, and the listeners that hand them out
//	dial.go       connections to other nodes, also before this node has joined
//	install.go    stores the authority that a joining node received
//	refusal.go    errors and log lines for refused nodes
//	duplicate.go  decides which of two processes with one identity may go on
//
// Each file is written under a temporary name and then renamed. The files of the authority are synced before. So after
// a crash there is either the old file or the new one. A damaged authority is an error, because a new one would have
// to be installed on every client. A damaged leaf is replaced.
//
// The package stores ACME certificates in a [Storage], which the caller provides.
//
// Within this package, crypto/tls is imported as cryptotls. The library certmagic keeps some state of its own in the
// process: pending challenges and its rate limit. None of its defaults are used.
package tls
