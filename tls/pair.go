package tls

import (
	"fmt"
	"sync"
	"time"

	"skerry.dev/skerry/tls/certfile"
)

// Files are the paths of a certificate and its key, in any form that package certfile reads. The certificate must
// include the chain to its authority. Another program renews them, for example cert-manager. They are read again every
// minute and by [Public.Reload]. New files wait if they cannot be read, or if clients would refuse them but accept the
// old ones.
type Files struct{ Cert, Key string }

// A fileKeyPair is the certificate and the key from Files.
type fileKeyPair struct {
	activeChain
	files Files
	names func() []string // that the certificate must cover
	now   func() time.Time

	looking sync.Mutex // one refresh at a time; held during disk reads
}

// refresh reads the files again, and offers their certificate. If another program replaces them between the two reads,
// they do not match, and the next refresh finds the new pair.
func (p *fileKeyPair) refresh() error {
	p.looking.Lock()
	defer p.looking.Unlock()
	now := p.now()
	read, err := certfile.ReadPair(p.files.Cert, p.files.Key, now)
	if err != nil {
		return err
	}
	if err := p.offer(newChain(read), now, p.names()); err != nil {
		return fmt.Errorf("%s: %w", p.files.Cert, err)
	}
	return nil
}
