package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/plain"
)

// A Named is a manifest in a source, with the name under which it is to be loaded.
type Named struct {
	Repository string // the repository into which it is loaded
	From       string // the host and path from which it was read; "" if unknown
	Tag        string // "" if the manifest has only a digest
	Digest     digest.Digest
	MediaType  string // as the source declares it; "" if unknown
}

// ParseName parses an image name in the syntax of [Request]. A name without a host belongs to this registry.
func ParseName(text string) (Named, error) {
	r, err := parseReference(text)
	return Named{Repository: r.name, From: r.from, Tag: r.tag, Digest: r.digest}, err
}

// Arrange sorts manifests, and the manifests that they list, into the order in which a registry accepts them. read must
// return [fs.ErrNotExist] for a missing manifest. A manifest that cannot be read is left out, and named in left with
// the reason. An index may lack some of its children.
func Arrange(all []Named, read func(digest.Digest) ([]byte, error)) (repositories []Repository, left []Refusal) {
	known := map[string]*repoBuilder{}
	var order []*repoBuilder
	from := &summaryCache{read: read, known: map[digest.Digest]manifestSummary{}}
	for _, n := range all {
		a := known[n.Repository]
		if a == nil {
			a = &repoBuilder{
				summaryCache: from, Name: n.Repository, From: n.From,
				at: map[digest.Digest]int{}, listed: map[digest.Digest]bool{}, tagged: map[Named]bool{},
			}
			known[n.Repository], order = a, append(order, a)
		}
		m := Manifest{Digest: n.Digest, MediaType: n.MediaType}
		if n.Tag != "" {
			m.Tags = []string{n.Tag}
		}
		name := m.names(n.Repository)[0]
		a.damaged = nil
		err := a.add(m, 0)
		if from.again > againMax {
			return nil, []Refusal{{Name: name, Why: fmt.Sprintf("indexes list the same manifests over and over, "+
				"past the limit of %d times; load the repositories one by one", againMax)}}
		} else if err != nil {
			left = append(left, Refusal{Name: name, Why: err.Error()})
			continue
		}
		if len(a.damaged) > 0 {
			left = append(left, Refusal{Name: name, Why: without(a.damaged)})
		}
	}
	for _, a := range order {
		for i, m := range a.Manifests {
			a.Manifests[i].Child = len(m.Tags) == 0 && a.listed[m.Digest]
		}
		if len(a.Manifests) > 0 {
			repositories = append(repositories, a.Repository)
		}
	}
	return repositories, left
}

const (
	// againMax limits how often indexes may list a manifest that is known already. Otherwise one large index under many
	// names would fill the memory.
	againMax = 500_000
	// partsNamed limits how many of the missing children of an index are named in a message.
	partsNamed = 20
)

// without describes an index that is loaded without some of the manifests that it lists.
func without(parts []string) string {
	if len(parts) > partsNamed {
		parts = append(parts[:partsNamed], "and more")
	}
	return "it comes without " + strings.Join(parts, "; ")
}

// A manifestSummary is what [Arrange] keeps of a manifest.
type manifestSummary struct {
	references // without blobs
	err        error
}

// summaryCache reads each manifest once, for all repositories.
type summaryCache struct {
	read  func(digest.Digest) ([]byte, error)
	known map[digest.Digest]manifestSummary
	again int // how often an index has listed a manifest that was already known
}

func (c *summaryCache) get(d digest.Digest) manifestSummary {
	one, known := c.known[d]
	if !known {
		var payload []byte
		if payload, one.err = c.read(d); one.err == nil {
			one.references, one.err = parseManifest(payload)
		}
		one.blobs = nil
		c.known[d] = one
	}
	return one
}

// A repoBuilder collects the manifests of one repository.
type repoBuilder struct {
	Repository
	*summaryCache
	at     map[digest.Digest]int  // the position in Manifests
	listed map[digest.Digest]bool // the manifests that an index lists
	tagged map[Named]bool         // the pairs of digest and tag that were added

	damaged []string // the unreadable children of the current manifest
}

func (b *repoBuilder) add(m Manifest, depth int) error {
	if _, known := b.at[m.Digest]; !known {
		if depth > depthMax {
			return fmt.Errorf("indexes are nested deeper than %d", depthMax)
		}
		one := b.get(m.Digest)
		if one.err != nil {
			return one.err
		}
		b.addChildren(one.manifests, depth+1)
		b.at[m.Digest] = len(b.Manifests)
		b.Manifests = append(b.Manifests, Manifest{Digest: m.Digest, MediaType: one.typeOf(m.MediaType)})
	}
	have := &b.Manifests[b.at[m.Digest]]
	for _, tag := range m.Tags {
		if name := (Named{Digest: m.Digest, Tag: tag}); !b.tagged[name] {
			b.tagged[name] = true
			have.Tags = append(have.Tags, tag)
		}
	}
	return nil
}

// addChildren adds the manifests that an index lists, and records the ones that cannot be read.
func (b *repoBuilder) addChildren(all []ocispec.Descriptor, depth int) {
	for _, child := range all {
		if _, known := b.known[child.Digest]; known {
			b.again++
		}
		if b.again > againMax {
			return
		}
		b.listed[child.Digest] = true
		err := b.add(Manifest{Digest: child.Digest, MediaType: child.MediaType}, depth)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && len(b.damaged) <= partsNamed {
			b.damaged = append(b.damaged, fmt.Sprintf("%.200s: %v", part(child), err))
		}
	}
}

// part returns the name of a child of an index for messages: its platform, or its digest if it has no platform.
func part(d ocispec.Descriptor) string {
	if d.Platform == nil || d.Platform.OS == "" || d.Platform.OS == "unknown" {
		return d.Digest.String()
	}
	return plain.Line(strings.TrimSuffix(d.Platform.OS+"/"+d.Platform.Architecture+"/"+d.Platform.Variant, "/"))
}

// signedFirst sorts each manifest after its children and after the manifests that are attached to it, because a
// registry may allow tags only for signed images. An attached manifest also waits for the blobs of its image, because
// the registry does not keep it for long without the image.
func signedFirst(all []parsedManifest) []parsedManifest {
	at := map[digest.Digest]int{}
	beside := map[digest.Digest][]int{}
	for i, m := range all {
		at[m.Digest] = i
		if m.attached {
			beside[m.attachedTo()] = append(beside[m.attachedTo()], i)
		}
	}
	ordered := make([]parsedManifest, 0, len(all))
	seen := make([]bool, len(all))
	var add func(i int)
	add = func(i int) {
		if seen[i] {
			return
		}
		seen[i] = true
		for _, child := range all[i].manifests {
			if listed, is := at[child.Digest]; is {
				add(listed)
			}
		}
		for _, one := range beside[all[i].Digest] {
			all[one].blobs = slices.Concat(all[one].blobs, all[i].blobs)
			add(one)
		}
		ordered = append(ordered, all[i])
	}
	for i := range all {
		add(i)
	}
	return ordered
}
