package meta

import (
	"errors"
	"fmt"
)

// A stateRecord is the one record that nearly every command changes: what has
// been given out, what has been counted, and whether a collection runs.
type stateRecord struct {
	LastID       uint64 `cbor:"1,keyasint"` // the last id given to a blob or a manifest's content
	LastRepo     uint32 `cbor:"2,keyasint"` // the last repository id
	Clock        int64  `cbor:"3,keyasint"` // the latest time of any command
	Repositories int64  `cbor:"4,keyasint"` // those listed
	Manifests    int64  `cbor:"5,keyasint"` // a digest in two repositories counts twice
	Tags         int64  `cbor:"6,keyasint"`
	Blobs        int64  `cbor:"7,keyasint"`
	BlobBytes    int64  `cbor:"8,keyasint"`
	Epoch        uint64 `cbor:"9,keyasint"`  // log index at which the running collection began; 0 when none runs
	Ceiling      uint64 `cbor:"10,keyasint"` // LastID then: nothing younger is that collection's business

	Messages int64 `cbor:"11,keyasint,omitempty"` // in the outbox
}

// stateKey is where it rests.
const stateKey = "state"

func getState(tx *txn) (s stateRecord, err error) {
	v := bucket(tx, bucketSystem).Get([]byte(stateKey))
	if v == nil {
		return s, nil
	}
	err = decode(v, &s)
	return s, err
}

// A commandTx is one command being applied. A DB has one change and reuses it, to save an allocation for each command.
// So no function may keep a *change after it returns.
type commandTx struct {
	tx    *txn
	entry uint64 // its log index
	now   int64  // the command's time, but never before that of an earlier command
	state stateRecord
	guard safetyChecks
	level uint16 // the level of the command

	sums    *sumChanges // nil: the database is not a DB
	touched []id        // blobs whose facts the sums need again

	members  holderFilter  // what was read of the nodes
	box      *outboxRecord // of the outbox; nil: not read
	followed bool          // it happened elsewhere: nobody is told
	again    bool          // what was deleted may come back
	hasty    bool          // graces and leases do not count
	noQuota  bool          // quotas do not count
	revised  bool          // the command is a revision
}

// safetyChecks are the checks that stand between a race and a lost image. Production
// leaves all of them on; tests switch one off and watch their harness catch it.
type safetyChecks struct{ noBarrier, noLease, noCeiling, noMissing, noRecheck bool }

// apply applies one command. It depends only on the database and the command (I10), so the same log leads to the same
// state however it is cut into batches. If apply returns an error, the node must stop. A refusal is a result.
func (c *commandTx) apply(tx *txn, index uint64, command []byte, sums *sumChanges) ([]byte, error) {
	t, body, err := splitCommand(command)
	if err != nil {
		return nil, err
	}
	*c = commandTx{tx: tx, entry: index, guard: c.guard, sums: sums, level: t.level, revised: t.has(revision)}
	defer func() { c.tx, c.sums = nil, nil }() // an idle DB must not keep the memory of its last batch
	if c.state, err = getState(c.tx); err != nil {
		return nil, err
	}
	before := c.state
	reply, err := c.run(t, body)
	if err == nil {
		err = c.raiseLevel(t.level)
	}
	res, err := encodeResult(reply, err)
	if err != nil {
		return nil, fmt.Errorf("apply command type %d: %w", t.number, err)
	}
	if err := c.countTouched(); err != nil {
		return nil, err
	}
	if sums != nil {
		sums.clock = c.state.Clock
	}
	if c.state != before {
		if err := bucket(c.tx, bucketSystem).Put([]byte(stateKey), encode(c.state)); err != nil {
			return nil, err
		}
	}
	return res, nil
}

// timeMax bounds times and graces, in milliseconds (some 35,000 years), so that
// no sum of two overflows.
const timeMax = 1 << 50

// run decodes the body of a command, advances the clock to the time of the command, and applies the command.
func (c *commandTx) run(t *commandType, body []byte) (reply any, err error) {
	cmd, err := t.decode(body)
	if err != nil {
		return nil, errors.Join(ErrCommand, err)
	}
	s := cmd.stamped()
	if s.Time < 0 || s.Time > timeMax || s.Grace < 0 || s.Grace > timeMax {
		return nil, ErrName
	}
	c.now = max(c.state.Clock, s.Time)
	if !t.has(stepsClock) { // a step that is refused must not move the time
		c.state.Clock = c.now
	}
	return t.apply(c, cmd)
}

// protect keeps a running collection from condemning i: it marked before this
// command referred to it.
func (c *commandTx) protect(i id) error {
	if c.state.Epoch == 0 || uint64(i) > c.state.Ceiling || c.guard.noBarrier {
		return nil
	}
	return bucket(c.tx, bucketBarrier).Put(keyID(i), nothing())
}

// nothing is the value of a key that says everything. Not nil: a nil value
// reads as absent within the transaction that put it.
func nothing() []byte { return []byte{} }
