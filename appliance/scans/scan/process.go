package scan

import (
	"bufio"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/process"
)

// Command is the argument of a worker's process. The program must then call Main of package worker.
const Command = "scan-worker"

// These exit codes of the process stand for [ErrDatabase] and [ErrRoom].
const (
	ExitDatabase = 3
	ExitRoom     = 4
)

// Memory is the [process.Memory.Need] of a worker. ADR 218 has the measurements.
const Memory = 128 << 20

// A Request begins the input of the process, as a gob. It has one job. The bytes of the layer follow it, or a gob for
// each image. The output is the gob of [Links], of each [Progress], or of each [Record].
type Request struct {
	Read    *ReadJob
	Unpack  *UnpackJob
	Match   *MatchJob
	Awaited bool
	Links   Links // for Read: the output of the first attempt
	Failure *Gap  // for Read: only check the digest, and store this
}

// Directories returns the fields of the job that name directories. The process gets them as open files, in this order,
// because a path below /proc/self means something else there.
func (r Request) Directories() []*string {
	switch {
	case r.Read != nil:
		return []*string{&r.Read.Inventories}
	case r.Unpack != nil:
		return []*string{&r.Unpack.Dir}
	case r.Match.Database != "":
		return []*string{&r.Match.Inventories, &r.Match.Database}
	}
	return []*string{&r.Match.Inventories}
}

// Links gives the names of the hard links to a file. A stream has the content before these names, so a reader that
// needs it returns them, and reads the layer again.
type Links map[string][]string

// A Progress says that the load of a database has advanced, which renews its limits of time. Only the last one has the
// database.
type Progress struct{ Database *Database }

// Process is the [Worker] that starts a process for each job.
type Process struct{ Machine process.Machine }

var _ Worker = Process{}

// Read implements [Worker].
func (p Process) Read(ctx context.Context, job ReadJob) error {
	request := Request{Read: &job, Awaited: job.Awaited}
	for failures := 0; ; {
		var links Links
		err := p.send(ctx, request, job.Layer, func(answers *gob.Decoder) error { return answers.Decode(&links) })
		switch gap := blame(err); {
		case gap != nil && request.Failure == nil:
			if failures++; failures == 2 {
				request.Failure = gap
			}
		case err != nil:
			return fmt.Errorf("read layer %s: %w", job.Layer.Digest, err)
		case len(links) > 0 && request.Links == nil:
			request.Links = links
		default:
			return nil
		}
	}
}

// blame returns a gap if the input has ended the process, and nil if the machine or the network may be the cause.
func blame(err error) *Gap {
	if exit, failed := errors.AsType[*process.ExitError](err); failed && exit.Code == process.Crashed {
		return &Gap{ReaderCrashed, "the reader has crashed: " + exit.Said}
	}
	if errors.Is(err, plain.ErrLimit) {
		return &Gap{OverLimit, "the reader needs " + err.Error()}
	}
	return nil
}

// Unpack implements [Worker].
func (p Process) Unpack(ctx context.Context, job UnpackJob) (Database, error) {
	var database Database
	err := p.send(ctx, Request{Unpack: &job, Awaited: job.Awaited}, job.Layer, func(answers *gob.Decoder) error {
		var last Progress
		for last.Database == nil {
			if err := answers.Decode(&last); err != nil {
				return err
			}
		}
		database = *last.Database
		return nil
	})
	if gap := blame(err); gap != nil {
		err = fmt.Errorf("%w: %s", ErrDatabase, gap.Message)
	}
	return database, err
}

// Match implements [Worker].
func (p Process) Match(ctx context.Context, job MatchJob, each func(Record) error) error {
	request := Request{Match: &job, Awaited: job.Awaited}
	input := func(_ context.Context, w io.Writer) error {
		images := gob.NewEncoder(w)
		for image := range job.Images {
			if err := images.Encode(image); err != nil {
				return err
			}
		}
		return nil
	}
	return p.run(ctx, request, time.Hour, input, func(r io.Reader) error { return readRecords(r, each) })
}

func readRecords(r io.Reader, each func(Record) error) error {
	records := gob.NewDecoder(bufio.NewReaderSize(r, 64<<10))
	for {
		var record Record
		switch err := records.Decode(&record); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if err := each(record); err != nil {
			return err
		}
	}
}

// send runs a process that reads a layer, and decodes its answer.
func (p Process) send(ctx context.Context, r Request, layer Blob, decode func(*gob.Decoder) error) error {
	input := func(ctx context.Context, w io.Writer) error {
		content, err := layer.Open(ctx)
		if err != nil {
			return err
		}
		defer content.Close()
		_, err = io.Copy(w, content)
		return err
	}
	cpu := time.Minute + 4*time.Microsecond*time.Duration(layer.Size)
	return p.run(ctx, r, cpu, input, func(r io.Reader) error { return decode(gob.NewDecoder(r)) })
}

func (p Process) run(
	ctx context.Context, r Request, cpu time.Duration,
	input func(context.Context, io.Writer) error, output func(io.Reader) error,
) error {
	job := process.Job{
		Args: []string{Command}, Output: output, Renews: r.Read == nil, // a large job may last while it advances
		Machine: p.Machine, CPU: cpu, Yields: !r.Awaited,
		Memory: process.Memory{Need: Memory, Goal: process.MemoryMax * 3 / 4, Max: process.MemoryMax},
	}
	for _, dir := range r.Directories() {
		f, err := os.Open(*dir)
		if err != nil {
			return err
		}
		defer f.Close()
		job.Files = append(job.Files, f)
	}
	job.Input = func(ctx context.Context, w io.Writer) error {
		if err := gob.NewEncoder(w).Encode(r); err != nil {
			return err
		}
		return input(ctx, w)
	}
	_, err := job.Run(ctx)
	if exit, failed := errors.AsType[*process.ExitError](err); failed {
		if cause := map[int]error{ExitDatabase: ErrDatabase, ExitRoom: ErrRoom}[exit.Code]; cause != nil {
			return fmt.Errorf("%w%s", cause, strings.TrimPrefix(exit.Said, cause.Error()))
		}
	}
	return err
}
