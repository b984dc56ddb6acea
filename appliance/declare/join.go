package declare

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// joinRecordKind is the kind of the records about the tokens of site-join-file that were used. The name is the
// fingerprint of the token.
const joinRecordKind record.Kind[joinRecord] = "SiteJoinFile"

type joinRecord struct {
	Site string `json:"site"`
}

// Centre is the part of [api.SitesOperator] that a [JoinFile] needs.
type Centre interface {
	ChangeCentre(ctx context.Context, q api.CentreChange) (api.CentreStatus, error)
}

// A JoinFile makes the registry a site, with the setting site-join-file. It uses each token once, so skerry site leave
// stays in force. It is safe for concurrent use.
type JoinFile struct {
	syncer *Syncer
	live   *config.Live
	centre Centre
	joined func() bool // reports whether the registry is a site

	reloads chan chan error // each gets the result of its attempt
	failure atomic.Pointer[string]
}

// NewJoinFile returns a JoinFile. It reads nothing before [JoinFile.Run].
func NewJoinFile(s *Syncer, live *config.Live, centre Centre, joined func() bool) *JoinFile {
	return &JoinFile{syncer: s, live: live, centre: centre, joined: joined, reloads: make(chan chan error, 1)}
}

// Run tries to join until that succeeds, and again after each reload, until ctx ends. Each attempt reads the file,
// because the file may come after the start.
func (j *JoinFile) Run(ctx context.Context) error {
	var reply chan error
	for retry := (backoff{}); ; {
		var again <-chan time.Time
		err := j.join(ctx)
		if err == nil || ctx.Err() != nil {
			j.failure.Store(nil)
		} else {
			text := textOf(err)
			if last := j.failure.Swap(&text); last == nil || *last != text {
				j.syncer.Log.WarnContext(ctx, "cannot join with site-join-file", "err", text)
			}
			again = time.After(retry.next(err))
		}
		select {
		case reply <- err:
		default: // no reload waits
		}
		select {
		case <-ctx.Done():
			return nil
		case <-again:
		case reply = <-j.reloads:
			retry = backoff{}
		}
	}
}

// join uses the token in the file, unless it was used before. After a crash, the centre accepts the same request again.
func (j *JoinFile) join(ctx context.Context) error {
	file, store := j.live.Now().SiteJoinFile, j.syncer.Meta
	if file == "" {
		return nil
	}
	q, err := readJoinFile(file)
	if errors.Is(err, fs.ErrNotExist) { // the file may be deleted after its use
		if used, listErr := joinRecordKind.List(store.DB); listErr == nil && len(used) > 0 || j.joined() {
			return nil
		}
	}
	if err != nil {
		return err
	}
	if _, err := joinRecordKind.Stored(store.DB, "", fingerprint(q.Token)); !errors.Is(err, meta.ErrNotFound) {
		return err
	}
	status, err := j.centre.ChangeCentre(ctx, q)
	if err != nil {
		return err
	}
	j.syncer.Access.RecorderFor("site-join-file", "join")(ctx, outcome.Outcome{Object: "centre: join " + q.URL})
	return joinRecordKind.Put(ctx, store, "", fingerprint(q.Token), joinRecord{status.Name})
}

// readJoinFile reads the URL and the token. Its errors never have the content of the file.
func readJoinFile(name string) (api.CentreChange, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // a pipe could block forever
		return api.CentreChange{}, fmt.Errorf("%s: expected a regular file", name)
	}
	text, err := plain.ReadFile(name)
	if err != nil {
		return api.CentreChange{}, err
	}
	words := strings.Fields(strings.TrimPrefix(strings.TrimSpace(string(text)), "skerry site join"))
	if len(words) != 2 || strings.HasPrefix(words[0], "sks1.") {
		return api.CentreChange{}, fmt.Errorf("%s: expected the URL of the centre, and then the token from "+
			"skerry site create", name)
	}
	return api.CentreChange{Action: api.CentreJoin, URL: words[0], Token: words[1]}, nil
}

// Problems returns why the last attempt has failed.
func (j *JoinFile) Problems() []problem.Problem {
	if text := j.failure.Load(); text != nil {
		return problem.SiteJoinFails.If(plain.Line(*text))
	}
	return nil
}
