package lines_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	repo   = "team/app"
	source = sitestest.UpstreamHost + "/" + repo
	cached = sitestest.UpstreamName + "/" + repo

	// There are more images than a job has slots, or works on at once. The last one has six large layers.
	imageCount             = remote.ImagesMax + 2
	smallLayer, largeLayer = 10_000, 440_000
	layerBytes             = (imageCount-1)*smallLayer + 6*largeLayer
)

// ways are the rows of the table. Each prepares its work on a good line. The work checks that all images have arrived.
var ways = map[string]func(*voyage) (work func() error){
	"pull": (*voyage).pull, "import": (*voyage).importAll, "mirror": (*voyage).mirror, "site": (*voyage).site,
	"bundle create": (*voyage).create, "bundle load": (*voyage).load,
}

// A voyage has a registry on shore, and the wire to it.
type voyage struct {
	*sitestest.World
	images []ocitest.Image // their tags are their positions
	shore  http.Handler
	front  atomic.Pointer[http.Handler] // shore, behind the limit of the fault
	wire   *wire
	atOnce int

	lacking  int           // so many of the first images cannot arrive
	patience time.Duration // for a mirror or a site

	ship    *sitestest.Ship // nil for a bundle
	target  string          // the repository of the ship
	arrived func() int      // counts the images that have their tags
}

func newVoyage(w *sitestest.World, images int) *voyage {
	v := &voyage{World: w, shore: w.Centre.Handler(), patience: time.Hour}
	for n := range images {
		layers := []ocitest.Blob{ocitest.Noise(fmt.Sprint(n), smallLayer)}
		if n == images-1 {
			layers = noiseLayers("large", 6, largeLayer)
		}
		v.images = append(v.images, imageOf(layers))
	}
	v.wire = newWire(w.T, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		(*v.front.Load()).ServeHTTP(w, r)
	}))
	v.spoil(fault{})
	return v
}

func noiseLayers(name string, count, size int) (layers []ocitest.Blob) {
	for n := range count {
		layers = append(layers, ocitest.Noise(fmt.Sprint(name, "-", n), size))
	}
	return layers
}

func imageOf(layers []ocitest.Blob) ocitest.Image {
	config := fmt.Sprintf(`{"os":"linux","architecture":"amd64","author":%q}`, layers[0].Digest)
	return ocitest.New(ocitest.Config(config), layers...)
}

func (v *voyage) spoil(f fault) {
	front := v.shore
	if f.limit != nil {
		front = f.limit(front)
	}
	v.front.Store(&front)
	v.wire.spoil(f)
	v.atOnce = f.atOnce
}

func (v *voyage) shoreClient() ocitest.Registry {
	return ocitest.Registry{URL: "http://shore", Client: &http.Client{Transport: direct{v.shore}}}
}

// fillShore pushes the images to the shore, and returns a transport with the timeouts of Skerry.
func (v *voyage) fillShore() http.RoundTripper {
	for n, i := range v.images {
		i.Push(v.T, v.shoreClient(), repo, fmt.Sprint(n))
	}
	plain := v.wire.transport()
	over := remote.NewNetwork().Over(plain.Clone(), "")
	plain.RegisterProtocol("https", over) // the syncs of a site use plain HTTP
	return plain
}

// launch fills the shore, and starts a ship that is to get the images in a repository.
func (v *voyage) launch(target string) *sitestest.Ship {
	v.ship, v.target = v.NewShip(v.fillShore()), target
	v.arrived = func() int { return v.countTags(v.ship.Registry, target) }
	return v.ship
}

func (v *voyage) countTags(in *sitestest.Registry, repository string) (count int) {
	for n := range v.images {
		if _, err := in.Meta.ResolveTag(meta.RepoName(repository), meta.Tag(fmt.Sprint(n))); err == nil {
			count++
		}
	}
	return count
}

// direct is a transport to a handler.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (_ *http.Response, err error) {
	defer func() {
		if recover() != nil { // the handler has aborted its response
			err = io.ErrUnexpectedEOF
		}
	}()
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	return w.Result(), nil
}

// pullAll pulls each image as a client does. It repeats no request.
func (v *voyage) pullAll(from http.Handler, repository string, header http.Header) error {
	get := func(what string, want []byte) error {
		r := httptest.NewRequestWithContext(v.T.Context(), http.MethodGet, "/v2/"+repository+what, nil)
		r.Header = header.Clone()
		r.Header.Set("Accept", "*/*")
		response, err := direct{from}.RoundTrip(r)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		switch got, _ := io.ReadAll(response.Body); {
		case response.StatusCode != http.StatusOK:
			return fmt.Errorf("%s: %s", response.Status, got)
		case !bytes.Equal(got, want):
			return io.ErrUnexpectedEOF
		}
		return nil
	}
	for n := len(v.images) - 1; n >= v.lacking; n-- {
		if err := get(fmt.Sprint("/manifests/", n), v.images[n].Payload); err != nil {
			return err
		}
		var blobs errgroup.Group
		blobs.SetLimit(cmp.Or(v.atOnce, -1))
		for _, b := range v.images[n].Blobs {
			blobs.Go(func() error { return get("/blobs/"+b.Digest.String(), b.Content) })
		}
		if err := blobs.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// holds returns nil if a registry serves all images without the line.
func (v *voyage) holds(registry http.Handler, repository string) error {
	return v.pullAll(registry, repository, http.Header{"Cache-Control": {"only-if-cached"}})
}

// awaitImages waits until the ship has all images that can arrive.
func (v *voyage) awaitImages() error {
	for began := time.Now(); time.Since(began) < v.patience; v.Pass(5 * time.Second) {
		if v.arrived() >= len(v.images)-v.lacking {
			break
		}
	}
	return v.holds(v.ship.V2, v.target)
}

func (v *voyage) pull() func() error {
	s := v.launch(cached)
	return func() error { return v.pullAll(s.V2, cached, http.Header{}) }
}

func (v *voyage) importAll() func() error {
	s := v.launch(cached)
	return func() error {
		q := api.ImportRequest{Source: source, Filter: resource.TagFilter{Tags: []string{"*"}}}
		report, err := s.Upstream.Importer.Import(v.T.Context(), q, sitestest.User, nil)
		switch {
		case err != nil:
			return err
		case len(report.Lacking) > 0:
			return errors.New(strings.Join(report.Lacking, "; "))
		case report.Bytes > report.TotalBytes:
			return fmt.Errorf("the report counts %d of %d bytes", report.Bytes, report.TotalBytes)
		}
		return v.holds(s.V2, cached)
	}
}

func (v *voyage) mirror() func() error {
	s := v.launch(cached)
	return func() error {
		s.Upstream.Configure(`[{"repository":"`+repo+`"}]`, false)
		return v.awaitImages()
	}
}

func (v *voyage) site() func() error {
	s := v.launch(repo)
	v.Centre.EditRollout("base", func(r *resource.RolloutSpec) { r.Images = []resource.RolloutImages{{Repository: repo}} })
	v.Pass(time.Minute)
	s.Join(false)
	v.Centre.EditSite(s.Name, func(o *resource.SiteObject) { v.Must(json.Unmarshal([]byte(`{"every":"5m"}`), &o.Spec)) })
	return func() error { return v.awaitImages() }
}

// bundleFrom creates a bundle of all images, as a new command does.
func (v *voyage) bundleFrom(over http.RoundTripper) (*bundle.Bundle, error) {
	client, err := remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return over, nil },
	})
	v.Must(err)
	dir, creator := v.Dir(), bundle.Creator{From: bundle.Registries{Client: client}}
	index, err := creator.Create(v.T.Context(), dir, bundle.Request{Images: []string{source + ":*"}, PartSize: 1 << 30})
	v.arrived = func() (count int) {
		for _, r := range index.Repositories {
			count += len(r.Manifests)
		}
		return count
	}
	if lacking, is := errors.AsType[*bundle.LackingError](err); is {
		return nil, errors.New(strings.Join(lacking.Images, "; "))
	}
	if err != nil {
		return nil, err
	}
	return bundle.Open(dir, nil)
}

func (v *voyage) create() func() error {
	over := v.fillShore()
	return func() error {
		b, err := v.bundleFrom(over)
		if err == nil && len(b.Index.Repositories[0].Manifests) != len(v.images) {
			return errors.New("the bundle lacks images")
		}
		return err
	}
}

func (v *voyage) load() func() error {
	origin := new(ocitest.Origin)
	for n, i := range v.images {
		origin.Add(repo, fmt.Sprint(n), i)
	}
	b, err := v.bundleFrom(origin)
	v.Must(err)
	v.arrived = func() int { return v.countTags(v.Centre.Registry, source) }
	return func() error {
		client := &http.Client{Transport: remote.Repeating(v.wire.transport(), nil)}
		first, err := client.Head("https://shore/v2/") // the command begins with one request, for the status
		if err != nil {
			return err
		}
		v.Must(first.Body.Close())
		loader := bundle.Loader{To: bundle.Target{HTTP: client, Base: "https://shore"}}
		if _, err := loader.Load(v.T.Context(), b); err != nil {
			return err
		}
		return v.holds(v.shore, source)
	}
}
