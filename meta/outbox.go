package meta

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The outbox has the changes of repositories that another system must learn of. A change and its message are written
// by one command. So no message is lost, and none is sent for a change that did not happen. The outbox is open only
// while there is such a system.
//
//	push, delete → apply → the change, and a message → Messages → sender → Sent
//
// The messages of one tag keep their order; others have none.

const (
	// outboxKey is the key of the outboxRecord in the system bucket.
	outboxKey = "outbox"
	// OutboxMax is the largest number of messages. If there are more, all are deleted, and every tag gets a new message.
	// A receiver that was away for so long does not need the history.
	OutboxMax = 1_000_000
	// fillMax is how many tags and repositories one command reads.
	fillMax = 1000
)

// A Message is a change that the receiver does not know yet.
type Message struct {
	Repo RepoName
	Tag  Tag // "" if a manifest was pushed by its digest
	TagEvent
	// Again is set if the receiver may know the change already. The message then describes the current state of the tag.
	Again bool
	// Problem is the reason why the message was set aside, or "".
	Problem string
}

// An Outbox describes the state of the outbox.
type Outbox struct {
	To     string // name of the receiver; "" if the outbox is closed
	Filled bool   // all tags that existed when it was opened were added
	Size   int64  // number of messages, including those set aside
	// Clock is the time of the last change of the database. No later change has an earlier time, even if the clocks of
	// the nodes differ.
	Clock time.Time
}

type outboxRecord struct {
	To     string `cbor:"1,keyasint"`
	Filled bool   `cbor:"2,keyasint,omitempty"`
	After  string `cbor:"3,keyasint,omitempty"` // progress of filling: a repository, 0, a tag
}

type messageRecord struct {
	eventRecord
	Problem string `cbor:"5,keyasint,omitempty"`
	Again   bool   `cbor:"6,keyasint,omitempty"`
}

// inStreams reports whether a repository can be an image stream. It needs a namespace and a name. Changes of other
// repositories create no messages.
func inStreams(repo RepoName) bool { return strings.Count(string(repo), "/") == 1 }

// keyMessage returns the key of a message. The manifests of a repository sort before its tags, because an index is
// tagged after the manifests that it lists were pushed. Older events of a tag sort before newer ones. A name has no
// zero byte.
func keyMessage(repo RepoName, t Tag, generation int64, packed []byte) []byte {
	key := keyMessages(repo, t)
	if t == "" {
		return append(key, packed...)
	}
	return appendID(key, id(generation))
}

// keyMessages returns the prefix of the keys of all messages of a tag.
func keyMessages(repo RepoName, t Tag) []byte {
	return []byte(string(repo) + "\x00" + string(t) + "\x00")
}

// key returns the key of the message.
func (m Message) key() ([]byte, error) {
	packed, err := appendDigest(nil, m.Digest)
	return keyMessage(m.Repo, m.Tag, m.Generation, packed), err
}

func parseMessage(k, v []byte) (m Message, err error) {
	repo, rest, _ := bytes.Cut(k, []byte{0})
	t, last, ok := bytes.Cut(rest, []byte{0})
	var rec messageRecord
	if err := decode(v, &rec); err != nil {
		return m, err
	}
	m = Message{
		Repo: RepoName(repo), Tag: Tag(t), Problem: rec.Problem, Again: rec.Again,
		Digest: unpackDigest(rec.Digest), Time: time.UnixMilli(rec.Time), Actor: rec.Actor, Change: rec.Change.change(),
	}
	if len(t) > 0 {
		generation, is := parseID(last)
		m.Generation, ok = int64(generation), ok && is
	} else {
		ok = ok && bytes.Equal(last, rec.Digest)
	}
	if !ok {
		return m, fmt.Errorf("message %q: %w", k, ErrCorrupt)
	}
	return m, nil
}

func getOutbox(tx *txn) (rec outboxRecord, err error) {
	v := bucket(tx, bucketSystem).Get([]byte(outboxKey))
	if v == nil {
		return rec, nil
	}
	err = decode(v, &rec)
	return rec, err
}

// Outbox returns the state of the outbox.
func (db *DB) Outbox() (o Outbox, err error) {
	err = db.view(func(tx *txn) error {
		rec, err := getOutbox(tx)
		if err != nil {
			return err
		}
		state, err := getState(tx)
		o = Outbox{To: rec.To, Filled: rec.Filled, Size: state.Messages, Clock: time.UnixMilli(state.Clock)}
		return err
	})
	return o, err
}

// Messages returns up to n messages after the message after, in their order. The zero Message is before all others.
// more reports whether others follow.
func (db *DB) Messages(after Message, n int) (all []Message, more bool, err error) {
	var last []byte
	if after.Repo != "" {
		if last, err = after.key(); err != nil {
			return nil, false, err
		}
	}
	err = db.view(func(tx *txn) error {
		for k, v := range following(bucket(tx, bucketOutbox), nil, last) {
			if more = len(all) == n; more {
				return nil
			}
			m, err := parseMessage(k, v)
			if err != nil {
				return err
			}
			all = append(all, m)
		}
		return nil
	})
	return all, more, err
}

// MessagesOf returns the first 1000 messages of a tag, in their order.
func (db *DB) MessagesOf(repo RepoName, t Tag) (all []Message, err error) {
	prefix := keyMessages(repo, t)
	err = db.view(func(tx *txn) error {
		for rest, v := range under(bucket(tx, bucketOutbox), prefix) {
			m, err := parseMessage(slices.Concat(prefix, rest), v)
			if err != nil || len(all) == batchMax {
				return err
			}
			all = append(all, m)
		}
		return nil
	})
	return all, err
}

// Refused returns why a change of a tag was set aside, or "" if none was; see [Store.SetAside].
func (db *DB) Refused(repo RepoName, t Tag) (problem string, err error) {
	err = db.view(func(tx *txn) error {
		for _, v := range under(bucket(tx, bucketOutbox), keyMessages(repo, t)) {
			var m messageRecord
			if err := decode(v, &m); err != nil {
				return err
			}
			problem = cmp.Or(m.Problem, problem)
		}
		return nil
	})
	return problem, err
}

// Untold reports whether a change of a tag still waits in the outbox, and was not set aside. Until the outbox is
// filled, every tag counts as untold, because an overflow may have dropped its message.
func (db *DB) Untold(repo RepoName, t Tag) (waits bool, err error) {
	err = db.view(func(tx *txn) error {
		box, err := getOutbox(tx)
		if waits = box.To != "" && !box.Filled; waits || err != nil {
			return err
		}
		waits, err = tagEventPending(tx, repo, t)
		return err
	})
	return waits, err
}

// outbox returns the record, including changes of this command.
func (c *commandTx) outbox() (outboxRecord, error) {
	if c.box == nil {
		rec, err := getOutbox(c.tx)
		if err != nil {
			return rec, err
		}
		c.box = &rec
	}
	return *c.box, nil
}

func (c *commandTx) setOutbox(rec outboxRecord) error {
	c.box = &rec
	return bucket(c.tx, bucketSystem).Put([]byte(outboxKey), encode(rec))
}

// addToOutbox adds an event to the outbox if the outbox is open. For a manifest, t is empty.
func (c *commandTx) addToOutbox(r repoID, t Tag, generation int64, rec eventRecord) error {
	box, err := c.outbox()
	if err != nil || box.To == "" || c.followed {
		return err
	}
	repo, err := getRepo(c.tx, r)
	if err != nil || !inStreams(RepoName(repo.Name)) {
		return err
	}
	if c.state.Messages >= OutboxMax {
		if err := c.emptyOutbox(box.To); err != nil {
			return err
		}
	}
	return c.post(keyMessage(RepoName(repo.Name), t, generation, rec.Digest), messageRecord{eventRecord: rec})
}

func (c *commandTx) post(key []byte, m messageRecord) error {
	box := bucket(c.tx, bucketOutbox)
	if box.Get(key) == nil {
		c.state.Messages++
	}
	return box.Put(key, encode(m))
}

func (c *commandTx) emptyOutbox(to string) error {
	if _, err := emptied(c.tx, bucketOutbox); err != nil {
		return err
	}
	c.state.Messages = 0
	return c.setOutbox(outboxRecord{To: to})
}

// openOutbox is the command behind [Store.OpenOutbox].
type openOutbox struct {
	stamp
	To string `cbor:"4,keyasint,omitempty"`
}

// OpenOutbox opens the outbox for the receiver to, or closes it if to is empty. Messages for another receiver are
// deleted. The caller must then call [Store.FillOutbox], which adds every existing tag.
func (s *Store) OpenOutbox(ctx context.Context, to string) error {
	if err := s.propose(ctx, openOutbox{s.stamp(""), to}, nil); err != nil {
		return fmt.Errorf("open outbox: %w", err)
	}
	return nil
}

func (c *commandTx) openOutbox(cmd *openOutbox) (any, error) {
	box, err := c.outbox()
	switch {
	case err != nil:
		return nil, err
	case !within(cmd.To, 0, resourceNameMax):
		return nil, ErrName
	case box.To == cmd.To && !box.Filled && box.After == "":
		return nil, nil
	case box.To == cmd.To:
		return nil, c.setOutbox(outboxRecord{To: box.To})
	}
	return nil, c.emptyOutbox(cmd.To)
}

// fillOutbox is the command behind [Store.FillOutbox].
type fillOutbox struct{ stamp }

// FillOutbox adds the newest event of some of the existing tags to the outbox. The caller must repeat it until it
// returns [ErrNotFound], because then all tags were added.
func (s *Store) FillOutbox(ctx context.Context) error {
	if err := s.propose(ctx, fillOutbox{s.stamp("")}, nil); err != nil {
		return fmt.Errorf("fill outbox: %w", err)
	}
	return nil
}

func (c *commandTx) fillOutbox(*fillOutbox) (any, error) {
	box, err := c.outbox()
	if err != nil {
		return nil, err
	}
	if box.To == "" || box.Filled {
		return nil, ErrNotFound
	}
	last := tagPosition{}
	last.repo, last.tag, _ = strings.Cut(box.After, "\x00")
	looked := 0
	for at := range everyTag(c.tx, last) {
		if looked++; looked > fillMax {
			box.After = last.repo + "\x00" + last.tag
			return nil, c.setOutbox(box)
		}
		last = at
		if at.tag == "" {
			continue
		}
		if err := c.repost(RepoName(at.repo), at.id, Tag(at.tag)); err != nil {
			return nil, err
		}
	}
	box.Filled, box.After = true, ""
	return nil, c.setOutbox(box)
}

// A tagPosition is a position in the order of all tags. Without a tag, it is before the tags of the repository.
type tagPosition struct {
	repo, tag string
	id        repoID
}

// everyTag iterates over the repositories, each followed by its tags, beginning after the place after. It skips the
// tags of repositories that cannot be image streams.
func everyTag(tx *txn, after tagPosition) func(yield func(tagPosition) bool) {
	return func(yield func(tagPosition) bool) {
		listed := bucket(tx, bucketListed).Cursor()
		for k, v := listed.Seek([]byte(after.repo)); k != nil; k, v = listed.Next() {
			at := tagPosition{repo: string(k)}
			at.id, _ = parseRepo(v)
			if at.repo != after.repo {
				after.tag = ""
			}
			if !yield(at) {
				return
			}
			if !inStreams(RepoName(at.repo)) {
				continue
			}
			for t := range following(bucket(tx, bucketTags), keyRepo(at.id), []byte(after.tag)) {
				at.tag = string(t)
				if !yield(at) {
					return
				}
			}
		}
	}
}

// repost adds the newest event of a tag to the outbox, unless it is there.
func (c *commandTx) repost(repo RepoName, r repoID, t Tag) error {
	for generation, v := range history(c.tx, r, t) {
		var rec eventRecord
		if err := decode(v, &rec); err != nil {
			return err
		}
		key := keyMessage(repo, t, generation, nil)
		if bucket(c.tx, bucketOutbox).Get(key) != nil {
			return nil // the original message was not sent yet
		}
		return c.post(key, messageRecord{eventRecord: rec, Again: true})
	}
	return nil
}

// sent is the command behind [Store.Sent] and [Store.SetAside].
type sent struct {
	stamp
	Messages [][]byte `cbor:"4,keyasint"`
	Problem  string   `cbor:"5,keyasint,omitempty"`
	Again    bool     `cbor:"6,keyasint,omitempty"`
}

// problemMax limits the reason why a message was set aside, in bytes.
const problemMax = 1 << 10

// Sent removes messages, at most 1000, after the receiver has accepted them. It ignores messages that do not exist
// any more.
func (s *Store) Sent(ctx context.Context, told []Message) error {
	return s.proposeSent(ctx, told, sent{})
}

// TellAgain releases messages, at most 1000, that were set aside, so that they are sent again.
func (s *Store) TellAgain(ctx context.Context, m []Message) error {
	return s.proposeSent(ctx, m, sent{Again: true})
}

// SetAside marks messages, at most 1000, that the receiver does not accept. They stay in the outbox. problem must not
// be empty.
func (s *Store) SetAside(ctx context.Context, m []Message, problem string) error {
	if problem == "" {
		return errors.New("set message aside: the reason is missing")
	}
	problem = strings.ToValidUTF8(problem[:min(len(problem), problemMax)], "")
	return s.proposeSent(ctx, m, sent{Problem: problem})
}

func (s *Store) proposeSent(ctx context.Context, m []Message, c sent) error {
	c.stamp = s.stamp("")
	for _, m := range m {
		key, err := m.key()
		if err != nil {
			return err
		}
		c.Messages = append(c.Messages, key)
	}
	if err := s.propose(ctx, c, nil); err != nil {
		return fmt.Errorf("update outbox messages: %w", err)
	}
	return nil
}

func (c *commandTx) sent(cmd *sent) (any, error) {
	if len(cmd.Messages) > batchMax || len(cmd.Problem) > problemMax {
		return nil, ErrName
	}
	box := bucket(c.tx, bucketOutbox)
	for _, key := range cmd.Messages {
		v := box.Get(key)
		if v == nil {
			continue
		}
		if cmd.Problem == "" && !cmd.Again {
			c.state.Messages--
			if err := box.Delete(key); err != nil {
				return nil, err
			}
			continue
		}
		var m messageRecord
		if err := decode(v, &m); err != nil {
			return nil, err
		}
		m.Problem = cmd.Problem
		if err := box.Put(key, encode(m)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// tagEventPending reports whether a change of a tag still waits in the outbox.
func (c *commandTx) tagEventPending(repo RepoName, t Tag) (bool, error) {
	return tagEventPending(c.tx, repo, t)
}

func tagEventPending(tx *txn, repo RepoName, t Tag) (bool, error) {
	for _, v := range under(bucket(tx, bucketOutbox), keyMessages(repo, t)) {
		var m messageRecord
		if err := decode(v, &m); err != nil || m.Problem == "" {
			return true, err
		}
	}
	return false, nil
}
