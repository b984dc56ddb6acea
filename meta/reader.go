package meta

import (
	"sync"

	"go.etcd.io/bbolt"
)

// A pooledReader is a read transaction that is reused, because opening one costs as much as most reads. Only one
// goroutine may use it at a time.
type pooledReader struct {
	tx         txn
	generation uint64 // generation of readers before it began
}

// readersIdle is the largest number of idle readers.
const readersIdle = 64

// readerPool has the idle readers of a handle. All of them see the last commit, because each commit ends the idle ones.
type readerPool struct {
	mu         sync.Mutex // guards the fields below; never held while a transaction begins or ends
	idle       []*pooledReader
	generation uint64 // rises with each commit
	closed     bool
}

// take returns a reader that sees everything committed before the call.
func (p *readerPool) take(b *bbolt.DB) (*pooledReader, error) {
	p.mu.Lock()
	generation := p.generation
	if n := len(p.idle); n > 0 {
		r := p.idle[n-1]
		p.idle = p.idle[:n-1]
		p.mu.Unlock()
		return r, nil
	}
	p.mu.Unlock()
	tx, err := b.Begin(false)
	if err != nil {
		return nil, err
	}
	return &pooledReader{txn{Tx: tx}, generation}, nil
}

// put keeps r for the next read, or ends it if it is outdated.
func (p *readerPool) put(r *pooledReader) {
	p.mu.Lock()
	keep := r.generation == p.generation && !p.closed && len(p.idle) < readersIdle
	if keep {
		p.idle = append(p.idle, r)
	}
	p.mu.Unlock()
	if !keep {
		_ = r.tx.Rollback() // cannot fail for an open read transaction
	}
}

// outdate ends the idle readers. Readers in use end when they are put back.
func (p *readerPool) outdate() { p.end(false) }

// close is outdate without a way back. A handle can close only if no transaction is open.
func (p *readerPool) close() { p.end(true) }

func (p *readerPool) end(closing bool) {
	p.mu.Lock()
	idle := p.idle
	p.idle, p.closed = nil, p.closed || closing
	p.generation++
	p.mu.Unlock()
	for _, r := range idle {
		_ = r.tx.Rollback()
	}
}
