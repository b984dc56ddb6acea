package delta_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
)

func TestAnEarlyChangeKeepsTheDelta(t *testing.T) {
	same := deltatest.Random(0, 11<<20)
	old := deltatest.Gzip(0, same)
	layer := deltatest.Gzip(0, slices.Concat(deltatest.Random(1, 9<<20), same))

	var d bytes.Buffer
	if err := delta.Make(&d, section(old), section(layer)); err != nil {
		t.Fatal(err)
	}
	if got, err := apply(old, d.Bytes(), len(layer)); err != nil || !bytes.Equal(got, layer) {
		t.Errorf("the layer is not rebuilt: %v", err)
	}
}

func TestAMostlyNewLayerIsRefusedAfterOneFrame(t *testing.T) {
	same := deltatest.Random(0, 6<<20)
	layer := deltatest.Gzip(0, slices.Concat(deltatest.Random(1, 14<<20), same))

	var d bytes.Buffer
	err := delta.Make(&d, section(deltatest.Gzip(0, same)), section(layer))
	if !errors.Is(err, delta.ErrUnlike) || d.Len() > 9<<20 {
		t.Errorf("got %v after %d bytes", err, d.Len())
	}
}

// BenchmarkUnrelated compares the CPU time of a refusal with and without the forecast.
func BenchmarkUnrelated(b *testing.B) {
	old := klauspost(hex.AppendEncode(nil, deltatest.Random(1, 30<<20)))
	layer := klauspost(hex.AppendEncode(nil, deltatest.Random(2, 30<<20)))
	refuse := func(write func(io.Writer, *io.SectionReader, *io.SectionReader) error) time.Duration {
		before := cpuTime()
		if err := write(io.Discard, section(old), section(layer)); !errors.Is(err, delta.ErrUnlike) {
			b.Fatalf("got %v", err)
		}
		return cpuTime() - before
	}

	var with, without time.Duration
	for b.Loop() {
		with += refuse(delta.Make)
		without += refuse(delta.MakeWithoutForecast)
	}

	b.ReportMetric(float64(with)/float64(without), "cpu-ratio")
	if with > 4*without {
		b.Errorf("the refusal takes %v, more than four times %v", with, without)
	}
}
