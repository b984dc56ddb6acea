package tls

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"fmt"
	"sync/atomic"

	"skerry.dev/skerry/tls/certfile"
)

// clientCAs are the authorities that may sign client certificates.
//
// With them, TLS sessions are not resumed. A resumed session would carry an identity that was verified against the
// authorities of an earlier time. A full handshake uses the current ones.
type clientCAs struct {
	path    string
	base    *cryptotls.Config // cloned for each change of the file
	current atomic.Pointer[cryptotls.Config]
	certs   atomic.Pointer[[]*x509.Certificate] // those of current
}

// openClientCAs reads the authorities and makes config request client certificates.
func openClientCAs(path string, config *cryptotls.Config) (*clientCAs, error) {
	config.SessionTicketsDisabled = true
	c := &clientCAs{path: path, base: config.Clone()}
	if err := c.refresh(); err != nil {
		return nil, err
	}
	config.GetConfigForClient = func(*cryptotls.ClientHelloInfo) (*cryptotls.Config, error) {
		return c.current.Load(), nil
	}
	return c, nil
}

// refresh loads the authorities from the file. If any of them is damaged, it returns an error and keeps the old ones.
func (c *clientCAs) refresh() error {
	certs, err := ReadClientCAs(c.path)
	if err != nil {
		return err
	}
	c.certs.Store(&certs)
	pool := certfile.Pool(certs...)
	if old := c.current.Load(); old != nil && old.ClientCAs.Equal(pool) {
		return nil
	}
	config := c.base.Clone()
	config.ClientAuth = cryptotls.VerifyClientCertIfGiven
	config.ClientCAs = pool
	c.current.Store(config)
	return nil
}

// ReadClientCAs reads the file of Config.ClientCA. It returns an error if any certificate in it is damaged.
func ReadClientCAs(path string) ([]*x509.Certificate, error) {
	file, err := certfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("read client CA: %w", err)
	}
	certs, err := file.Certificates()
	if err != nil {
		return nil, fmt.Errorf("read client CA: %w", err)
	}
	return certs, nil
}
