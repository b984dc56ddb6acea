package appliance

import (
	"fmt"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/sockets"
	"skerry.dev/skerry/tls"
)

// openTLS opens the certificates of the public address. The certificate of an own CA is also kept in a directory
// without keys, because some clients want a directory (podman --cert-dir).
func (a *Appliance) openTLS() (err error) {
	if a.cfg.TLS == config.TLSOff {
		return nil
	}
	clock := a.cluster.Clock
	cfg := tls.Config{
		Names:    a.cfg.Names,
		Publish:  func(ca []byte) error { return a.dir.Publish(datadir.Trust, "ca.crt", ca) },
		Local:    a.localNames(),
		ClientCA: a.cfg.ClientCA, Peers: a.cluster.Peers, Service: a.kube.ServiceName, Log: a.log,
		Now: clock.Now, Doubt: clock.Doubt, Behind: clock.Behind, Latest: clock.Latest, Validity: a.cfg.TLSValidity,
	}
	if a.cfg.TLS == config.TLSFiles {
		cfg.Files = &tls.Files{Cert: a.cfg.TLSCert, Key: a.cfg.TLSKey}
	}
	if a.cfg.TLS == config.TLSACME && a.meta != nil { // the metadata has these certificates
		cfg.ACME = a.cfg.ACMEServer(a.cluster.Certificates(a.cluster.Server))
	}
	if a.tls, err = tls.OpenPublic(cfg); err != nil {
		return fmt.Errorf("open certificates: %w", err)
	}
	return nil
}

// localNames returns a function that lists the present names and addresses of this node.
func (a *Appliance) localNames() func() []string {
	peers := &config.PeerNames{Config: a.cfg, Lookup: sockets.OrSystem(a.cfg.Network).LookupHost}
	return func() []string {
		machine := tls.LocalNames()
		addresses := append(a.cfg.Addresses(machine), peers.Own(machine)...)
		return append(tls.LocalNames(addresses...), tls.FullHostNames()...)
	}
}

// reloadTLS reads the certificate files again, and retries the ACME server at once if it failed. An error does not fail
// the reload, because the old certificates stay in use and the status shows the error.
func (a *Appliance) reloadTLS() {
	if a.tls == nil {
		return
	}
	if err := a.tls.Reload(); err != nil {
		a.log.Warn("cannot reload certificates, the old ones stay in use", "err", err)
	}
}

// TLS reports whether the public address speaks TLS.
func (a *Appliance) TLS() bool { return a.tls != nil }

// CA returns the certificate of the own CA in PEM, which clients must trust. It returns nil if there is no own CA.
func (a *Appliance) CA() []byte {
	if a.tls == nil {
		return nil
	}
	return a.tls.CA()
}
