package daemon

import (
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/daemon/settings"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls"
	"skerry.dev/skerry/tls/certfile"
)

// printFirstSteps prints the first commands to try, for a user who has just started the registry.
func printFirstSteps(w io.Writer, a *appliance.Appliance, values *settings.Values) {
	host, data := ClientHost(a.Addr()), values.Data
	if path, err := filepath.Abs(data); err == nil {
		data = path
	}
	scheme, trust := "https", ""
	public, proxied := a.PublicURL()
	switch {
	case proxied:
		scheme, host = public.Scheme, public.Host
	case !a.TLS():
		scheme, trust = "http", " --tls-verify=false"
	case a.CA() != nil:
		trust = " --cert-dir " + plain.Command(filepath.Join(data, "trust"))
	default:
		host = certifiedHost(host, values.TLSCert)
	}
	password := filepath.Join(data, "admin-password")
	if _, err := os.Stat(password); err != nil { // a node that joined a cluster has no password file
		password = "PASSWORD-FILE"
	}
	console := ""
	if !values.ConsoleOff {
		console = fmt.Sprintf("  console  %s://%s/console/\n", scheme, host)
	}
	_, _ = fmt.Fprintf(w, `Skerry %s serves %s://%s

  log in   podman login%s -u admin --password-stdin %s < %s
  push     podman push%s IMAGE %s/NAMESPACE/NAME:TAG
  pull     podman pull%s %s/NAMESPACE/NAME:TAG
  look     skerry status --data %s
%s%s
`, appliance.Version(), scheme, host, trust, host, plain.Command(password),
		trust, host, trust, host, plain.Command(data), console, trustLine(a, ClientHost(a.Addr())))
}

// trustLine returns the line of the greeting that makes other machines trust the registry's CA.
func trustLine(a *appliance.Appliance, host string) string {
	fingerprint, err := tls.Fingerprint(a.CA())
	if err != nil { // the registry has no CA of its own
		return ""
	}
	return fmt.Sprintf("  trust    skerry trust --server https://%s --fingerprint %s\n", host, fingerprint)
}

// ClientHost returns the HOST:PORT with which a client on this machine reaches addr. It uses localhost only for
// 127.0.0.1, ::1 and the unspecified address, because localhost does not resolve to addresses such as 127.0.0.2.
func ClientHost(addr net.Addr) string {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok || tcp.IP.IsUnspecified() || tcp.IP.Equal(net.IPv4(127, 0, 0, 1)) || tcp.IP.Equal(net.IPv6loopback) {
		_, port, _ := net.SplitHostPort(addr.String())
		return net.JoinHostPort("localhost", port)
	}
	return addr.String()
}

// certifiedHost returns host, which is HOST:PORT, if the certificate in file is valid for it. Otherwise it returns the
// first name in the certificate with the same port, because clients refuse all other names.
func certifiedHost(host, file string) string {
	read, _ := certfile.Read(file) // an unreadable file has no certificates
	certs, _ := read.Authorities()
	leaf := slices.IndexFunc(certs, func(c *x509.Certificate) bool { return len(c.DNSNames)+len(c.IPAddresses) > 0 })
	if leaf < 0 {
		return host
	}
	cert := certs[leaf]
	name, port, _ := net.SplitHostPort(host)
	if cert.VerifyHostname(name) == nil {
		return host
	}
	for _, name := range cert.DNSNames {
		if !strings.Contains(name, "*") {
			return net.JoinHostPort(name, port)
		}
	}
	if len(cert.IPAddresses) > 0 {
		return net.JoinHostPort(cert.IPAddresses[0].String(), port)
	}
	return host
}
