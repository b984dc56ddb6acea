package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
)

// largeRepository has all large blobs.
const largeRepository = "bench/large"

// The steps of a round with large blobs.
const (
	pushAlone = iota
	pushKept
	pushPassed
	pullAlone
	pullHeld
	pullFirst
	pullAgain
	largeSteps
)

// A largeRound has the cost of each step.
type largeRound [largeSteps]largeStep

type largeStep struct {
	workCost
	note string // where the bytes went
}

// large measures a large blob in, with the wait for its copies, and out, at a node that holds it and at one that does
// not. Each round has new servers. An earlier version takes turns with this one.
func (b *clusterBench) large(ctx context.Context) error {
	programs := []string{b.program}
	if b.opts.Before != "" {
		programs = append(programs, b.opts.Before)
	}
	rounds := make([][]largeRound, len(programs))
	for range b.opts.Rounds {
		for i, program := range programs {
			var r largeRound
			err := b.withProgram(ctx, program, func(one *Server, three *Trio) error {
				return b.largeRound(ctx, one, three, &r)
			})
			if err != nil {
				return err
			}
			rounds[i] = append(rounds[i], r)
		}
	}
	for i, all := range rounds {
		b.largeRows(medianRound(all), []string{"", ", before"}[i])
	}
	return nil
}

// medianRound takes each step from the round in which its CPU time is the median.
func medianRound(all []largeRound) (r largeRound) {
	for step := range r {
		slices.SortFunc(all, func(a, b largeRound) int { return cmp.Compare(a[step].cpu, b[step].cpu) })
		r[step] = all[len(all)/2][step]
	}
	return r
}

func (b *clusterBench) largeRows(r largeRound, suffix string) {
	push := "push " + size(float64(b.opts.Sizes.Large)) + " and its manifest, through "
	for _, row := range []struct {
		what       string
		one, three int
		bound      string
	}{
		{push + "a node that keeps it", pushAlone, pushKept, "TLS three times; for each copy a hash and the disk"},
		{push + "one that passes it on", pushAlone, pushPassed, "the same, and TLS twice more"},
		{"pull it from a node that has it", pullAlone, pullHeld, "TLS"},
		{"pull it from the node without it", pullAlone, pullFirst, "TLS three times, a hash, and the disk"},
		{"the same once more", pullAlone, pullAgain, "TLS, and a hash because the same client asks again"},
	} {
		one, three := r[row.one], r[row.three]
		figures := fmt.Sprintf("%s (%.1f times), %s", three.formatSingle(), three.cpuPerOp()/one.cpuPerOp(), three.note)
		b.row(row.what+suffix, one.formatSingle(), figures, row.bound)
	}
}

// largeRound measures each step once.
func (b *clusterBench) largeRound(ctx context.Context, one *Server, three *Trio, r *largeRound) (err error) {
	var d digest.Digest
	if r[pushAlone].workCost, d, err = b.largeIn(ctx, []*Server{one}, one, one); err != nil {
		return err
	}
	if r[pullAlone].workCost, err = b.largeOut(ctx, []*Server{one}, one, d); err != nil {
		return err
	}
	push := func(step int, through *Server) (err error) {
		if r[step].workCost, d, err = b.largeIn(ctx, three.nodes, three.nodes[0], through); err == nil {
			r[step].note = fmt.Sprintf("%d copies", len(three.holders(d.Encoded())))
		}
		return err
	}
	if err := push(pushKept, three.nodes[0]); err != nil {
		return err
	}
	if err := b.largeAway(ctx, three, d, r); err != nil {
		return err
	}
	return push(pushPassed, three.nodes[1]) // last, because on a slow machine it starts a third copy
}

// largeIn pushes a new blob through a server, into an upload that another one may have.
func (b *clusterBench) largeIn(
	ctx context.Context, all []*Server, has, through *Server,
) (workCost, digest.Digest, error) {
	b.stamp++
	l := Large{size: b.opts.Sizes.Large, stamp: b.stamp, block: noiseBlock()}
	d, err := l.digest()
	if err != nil {
		return workCost{}, "", err
	}
	free, err := holdPages(b.dir, l.size) // for the second replica
	if err != nil {
		return workCost{}, "", err
	}
	if err := warm(b.dir, l.size); err != nil {
		return workCost{}, "", errors.Join(err, free())
	}
	t, err := once(ctx, all, func() error { return pushLarge(ctx, has, through, largeRepository, d, l, free) })
	return t, d, errors.Join(err, free())
}

// largeOut pulls a blob.
func (b *clusterBench) largeOut(ctx context.Context, all []*Server, from *Server, d digest.Digest) (workCost, error) {
	return once(ctx, all, func() error {
		return from.client.get(ctx, "/v2/"+largeRepository+"/blobs/"+d.String(), b.opts.Sizes.Large)
	})
}

// largeAway pulls d from a node that has it, and from one that has not, twice. Should all
// have it, another blob is pushed.
func (b *clusterBench) largeAway(ctx context.Context, three *Trio, d digest.Digest, r *largeRound) (err error) {
	holders := three.holders(d.Encoded())
	for tries := 0; len(holders) == len(three.nodes); holders = three.holders(d.Encoded()) {
		if tries++; tries > 6 {
			return errors.New("every blob is on all nodes")
		}
		if _, d, err = b.largeIn(ctx, three.nodes, three.nodes[0], three.nodes[0]); err != nil {
			return err
		}
	}
	if len(holders) == 0 {
		return fmt.Errorf("no node has %s", d)
	}
	without := 0
	for slices.Contains(holders, without) {
		without++
	}
	for _, pull := range []struct{ step, from int }{{pullHeld, holders[0]}, {pullFirst, without}, {pullAgain, without}} {
		from := three.nodes[pull.from]
		before, err := fetched(ctx, from)
		if err == nil && pull.step == pullFirst {
			err = warm(b.dir, b.opts.Sizes.Large)
		}
		if err != nil {
			return err
		}
		t, err := b.largeOut(ctx, three.nodes, from, d)
		if err != nil {
			return err
		}
		after, err := fetched(ctx, from)
		if err != nil {
			return err
		}
		r[pull.step] = largeStep{t, fmt.Sprintf("%d MiB from another zone", (after-before)>>20)}
	}
	return nil
}

// pushLarge pushes a blob through a server, into an upload that has opened, and an image
// of it, which waits for its copies. It calls uploaded between the two.
func pushLarge(
	ctx context.Context, has, through *Server, repo string, d digest.Digest, l Large, uploaded func() error,
) error {
	session, err := has.client.upload(ctx, repo)
	if err != nil {
		return err
	}
	session = strings.Replace(session, has.client.base, through.client.base, 1)
	if err := through.client.finish(ctx, session, d, l.reader(), l.size); err != nil {
		return err
	}
	if err := uploaded(); err != nil {
		return err
	}
	config := []byte("{}")
	c := digest.FromBytes(config)
	if err := through.client.putBlob(ctx, repo, c, bytes.NewReader(config), int64(len(config))); err != nil {
		return err
	}
	m := fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,`+
		`"config":{"mediaType":"application/vnd.oci.image.config.v1+json","digest":%q,"size":2},`+
		`"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar","digest":%q,"size":%d}]}`,
		manifestType, c, d, l.size)
	return through.client.putManifest(ctx, repo, digest.FromBytes(m).String(), manifestType, m)
}

// once is the cost of one operation.
func once(ctx context.Context, all []*Server, work func() error) (workCost, error) {
	return spend(ctx, all, func() ([]time.Duration, error) {
		begun := time.Now()
		err := work()
		return []time.Duration{time.Since(begun)}, err
	})
}

// fetchedBytes is the counter of what other nodes sent to one, apart from the log.
const fetchedBytes = `(?m)^skerry_tls_peer_bytes_total\{direction="received",protocol="peer"\} (\S+)$`

func fetched(ctx context.Context, s *Server) (int64, error) {
	text, err := s.client.text(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	m := regexp.MustCompile(fetchedBytes).FindSubmatch(text)
	if m == nil {
		return 0, fmt.Errorf("no fetched bytes among the metrics of %s", s.kind.Name)
	}
	f, err := strconv.ParseFloat(string(m[1]), 64)
	return int64(f), err
}
