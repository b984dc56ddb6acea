package imageset

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/mod/semver"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
)

var (
	// fileName matches the sources of graph data that cannot be meant as images.
	fileName = lazy.Regexp(`^\.|/$|^[^:@]*\.(gz|tgz|tar)$|^/?[^/:@]*$|^/[^:@]*$`)
	// dataFile matches the files of an image that may be graph data.
	dataFile = lazy.Regexp(`(^|/)((channels|blocked-edges)/[^/]+\.ya?ml|raw/metadata\.json|version)$`)
)

func isURL(source string) bool {
	return strings.Contains(source, "://") && !strings.HasPrefix(source, "docker://")
}

// siblingURL returns the address of another route of an update service.
func siblingURL(graph *url.URL, route string) *url.URL {
	at := *graph
	dir := strings.TrimSuffix(path.Dir(path.Clean("/"+at.Path)), "/v1")
	at.Path = path.Join("/", dir, route)
	at.RawPath = ""
	return &at
}

// addGraphData adds the graph data to the set. If they cannot be read, the set lacks them.
func (ft *fetcher) addGraphData(ctx context.Context) {
	if err := ft.loadData(ctx); err != nil {
		ft.set.Lacking = append(ft.set.Lacking, err.Error()+"; name other graph data with --graph, or remove graph: true")
		return
	}
	a := payload.GraphData(ft.archive)
	made := bundle.Made{
		Image:     payload.GraphDataRepository + ":" + payload.GraphDataTag,
		Manifests: [][]byte{a.Manifest}, Blobs: a.Blobs,
	}
	if !ft.data.Time.IsZero() {
		made.Remark = "of " + ft.data.Time.Format(time.DateOnly)
	}
	ft.set.Made = append(ft.set.Made, made)
	ft.summary.GraphData = payload.GraphDataRepository + "@" + digest.FromBytes(a.Manifest).String()
}

// loadData reads the graph data, unless it has done so before.
func (ft *fetcher) loadData(ctx context.Context) (err error) {
	if ft.data != nil {
		return nil
	}
	from := ft.URL
	switch info, absent := os.Stat(from); {
	case isURL(from) || from == "":
		var at *url.URL
		if at, err = parseService(from); err != nil {
			return fmt.Errorf("the graph data: update service: %w", err)
		}
		at = siblingURL(at, "graph-data")
		from = redactURL(at).String()
		ft.archive, _, err = ft.get(ctx, request{at: at, limit: payload.GraphDataBytesMax})
	case absent == nil && info.IsDir():
		ft.data, err = release.ReadDataDir(os.DirFS(from))
	case absent == nil || fileName().MatchString(from):
		ft.archive, err = plain.ReadBytes(from, payload.GraphDataBytesMax)
	default:
		if ft.archive, err = ft.dataOfImage(ctx, strings.TrimPrefix(from, "docker://")); err != nil {
			err = fmt.Errorf("it is neither a file nor an https:// URL, and cannot be read as an image: %w", err)
		}
	}
	if err == nil && ft.data == nil {
		ft.data, err = release.ReadData(bytes.NewReader(ft.archive))
	}
	if err != nil {
		return fmt.Errorf("the graph data of %s: %w", from, err)
	}
	if !isURL(ft.URL) || layer.Compression(ft.archive) != "gzip" { // other programs expect the layout of the vendor
		ft.archive = ft.data.Archive()
	}
	return nil
}

// dataOfImage returns a tar archive with the files of an image that may be graph data.
func (ft *fetcher) dataOfImage(ctx context.Context, image string) ([]byte, error) {
	_, text, err := ft.From.Manifest(ctx, image)
	if err != nil {
		return nil, err
	}
	if layer, err := payload.Content(text, payload.GraphDataType); err == nil {
		return ft.From.Blob(ctx, image, layer) // with the times of its files
	}
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	err = ft.files(ctx, image, nil, "", func(name string, r io.Reader) error {
		if !dataFile().MatchString(name) {
			return nil
		}
		if archive.Len() > 2*release.DataBytesMax { // the headers need room too
			return plain.Limitf("the graph data are over the limit of %s", plain.Bytes(release.DataBytesMax))
		}
		text, err := plain.ReadAll(r, name, release.DataBytesMax)
		if err == nil {
			err = w.WriteHeader(&tar.Header{Name: name, Size: int64(len(text))})
		}
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	})
	err = cmp.Or(err, w.Close())
	return archive.Bytes(), err
}

// computedGraph computes the graph of a channel from the graph data and from the vendor's release images. It reads only
// the releases that the wanted channels can select. The other versions are nodes without an image and without updates.
func (ft *fetcher) computedGraph(
	ctx context.Context, q release.Query, wanted []release.Channel,
) (*release.Graph, error) {
	if err := ft.loadData(ctx); err != nil {
		return nil, err
	}
	low, high := ft.bounds(wanted, q.Architecture)
	var nodes []release.Node
	some := false
	for _, v := range slices.Backward(ft.data.Versions(q.Channel, q.Architecture)) {
		n := &release.Node{Version: v}
		if (!some || !before(v, low)) && (high == "" || !before(high, v)) {
			var err error
			if n, err = ft.node(ctx, v, q.Architecture); err != nil {
				return nil, err
			}
			some = some || n != nil
		}
		if n != nil {
			nodes = append(nodes, *n)
		}
	}
	return ft.data.Answer(q, nodes).Graph(), nil
}

// bounds returns the lowest and the highest version that the channels can select. Each is "" if there is no bound.
func (ft *fetcher) bounds(wanted []release.Channel, architecture string) (low, high string) {
	for i, c := range wanted {
		if all := ft.data.Versions(c.Name, architecture); c.MinVersion+c.MaxVersion == "" && !c.Full && len(all) > 0 {
			c.MinVersion = all[len(all)-1]
		}
		if i == 0 || before(c.MinVersion, low) {
			low = c.MinVersion
		}
		if i == 0 || c.MaxVersion == "" || high != "" && before(high, c.MaxVersion) {
			high = c.MaxVersion
		}
	}
	return low, high
}

// before reports whether the version a is lower than b. The empty version is the lowest.
func before(a, b string) bool { return semver.Compare("v"+a, "v"+b) < 0 }

// node reads the facts of a release from its image. It returns nil if the vendor has no such image, because a channel
// also lists versions that were built only for other architectures.
func (ft *fetcher) node(ctx context.Context, version, architecture string) (*release.Node, error) {
	image := fmt.Sprintf("%s:%s-%s", releaseRepository, version, releaseArchitecture(architecture))
	if n, known := ft.nodes[image]; known {
		return n, nil
	}
	d, _, err := ft.From.Manifest(ctx, image)
	if remote.Missing(err) {
		ft.nodes[image] = nil
		return nil, nil
	}
	n := &release.Node{Version: version, Payload: releaseRepository + "@" + d.Digest.String()}
	if err == nil {
		err = ft.files(ctx, n.Payload, nil, releaseFolder, func(name string, r io.Reader) error {
			if name != payload.MetadataFile {
				return nil
			}
			text, err := plain.ReadAll(r, name, objectBytesMax)
			facts, wrong := payload.ParseMetadata(text)
			n.Previous, n.Ready = facts.Previous, true
			return cmp.Or(err, wrong, fs.SkipAll)
		})
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", image, err)
	}
	ft.nodes[image] = n
	return n, nil
}
