package delta

import (
	"errors"
	"io"
)

const (
	// forecastSpans is into how many spans of equal compressed size a forecast divides a layer.
	forecastSpans = 256
	// foundWeight is for how many samples each found sample stands. The sparse table loses entries, and a changed
	// address hides a sample although it costs little. So a span counts as free if a third of its samples are found.
	foundWeight = 3
)

// A forecast estimates the size of a delta from samples of the content. That is much cheaper than making the delta.
type forecast struct {
	spanBytes int64
	spans     [forecastSpans]sampleCount
}

// A sampleCount counts the samples of a span that the old layer has, and those that it lacks.
type sampleCount struct{ found, missing int64 }

// newForecast samples the layer after its first bytes. It returns [ErrUnlike] as soon as the estimate exceeds room.
func newForecast(a *aligner, layer *io.SectionReader, first, room int64) (*forecast, error) {
	f := &forecast{spanBytes: layer.Size()/forecastSpans + 1}
	d := decoder{in: newBitReader(io.NewSectionReader(layer, 0, layer.Size())), contentOnly: true}

	var done int64 // how many spans are complete
	var count sampleCount
	for work := a.old.work; work >= 0; {
		b, err := d.nextAlone()
		if errors.Is(err, io.EOF) {
			return f, nil
		}
		if err != nil {
			return nil, err
		}
		work -= int64(b.size + workBlock)

		read := d.in.offset() / 8
		if read > first {
			count.add(a, d.content[len(d.content)-b.size:])
		}
		if read/f.spanBytes == done {
			continue
		}

		for ; done < read/f.spanBytes; done++ { // a block may cover several spans
			f.spans[done] = count
		}
		count = sampleCount{}
		if f.after(first) > room {
			return nil, ErrUnlike
		}
	}
	return nil, ErrLimit
}

// after returns the estimated bytes of the delta for the spans that begin after an offset of the layer.
func (f *forecast) after(offset int64) (bytes int64) {
	for _, s := range f.spans[offset/f.spanBytes+1:] {
		if all := s.found + s.missing; all > 0 {
			bytes += f.spanBytes * max(0, all-foundWeight*s.found) / all
		}
	}
	return bytes
}

// add counts the samples of some content. A sample counts as found only if it has moved as far as the previous one,
// because unrelated layers also share short strings.
func (c *sampleCount) add(a *aligner, content []byte) {
	shift := int64(none)
	for at := a.nextPick(content, 0); at >= 0; at = a.nextPick(content, at+window) {
		hash := farHash(content[at:])
		switch old := a.sparse[hash>>a.drop]; {
		case !old.fits(hash):
			c.missing++
		case old.place()-int64(at) == shift:
			c.found++
		default:
			shift = old.place() - int64(at)
		}
	}
}
