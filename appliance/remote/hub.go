package remote

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/google/go-containerregistry/pkg/name"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/naming"
)

// hubServer is the host that requests for images of Docker Hub go to. Docker, containerd and podman use it, so
// firewalls let it through. The other names of Docker Hub may be blocked.
const hubServer = "registry-1.docker.io"

// Called returns the host in the names of a registry's images. For any name of Docker Hub, this is docker.io.
func Called(host string) string { return naming.Address(host) }

// Place returns the first element of the names that repositories of a registry have here, if it has no Upstream object.
// It is the host in the names of its images, without a colon: registry.example-5000 for registry.example:5000.
func Place(host string) string { return strings.ReplaceAll(Called(host), ":", "-") }

// usualPort matches a name without a dot that ends with a port at which registries usually listen. It has few
// ports, because each numbered namespace that matches, such as pr-5123, changes the machines' rules.
var usualPort = lazy.Regexp(
	`^(localhost-\d{1,5}|.+-(80|[1-5]?\d?443|[38]000|500\d|5050|5555|808\d|8888|3000\d|3[0-2][05]00))$`)

// HostWithPort reverses [Place] for a registry with a port, and returns "" for other places. Without a dot, the port
// must be a usual one: nexus-8082 stands for nexus:8082, but release-2024 is a namespace.
func HostWithPort(place string) string {
	at := strings.LastIndexByte(place, '-')
	if at < 1 || place[at-1] == '-' || strings.Contains(place, "_") { // image names cannot have such a host
		return ""
	}
	host := place[:at] + ":" + place[at+1:]
	if naming.Origin(place+"/image") == host+"/image" || usualPort().MatchString(place) {
		return host
	}
	return ""
}

// Places returns the [Place] of a registry, followed by the places that other spellings of host have.
func Places(host string) []string {
	all := []string{Place(host)}
	for _, spelling := range []string{naming.Host(host), strings.ToLower(host)} {
		if place := strings.ReplaceAll(spelling, ":", "-"); !slices.Contains(all, place) {
			all = append(all, place)
		}
	}
	return all
}

// parse parses the name of a repository, and cleans its host. It refuses a name that net/http or the server would
// rewrite, because the access rules would then check another repository than the request reaches.
func parse(repository string, options ...name.Option) (name.Repository, error) {
	if host, path, below := strings.Cut(repository, "/"); below && naming.IsHost(host) {
		if strings.ContainsFunc(host, func(r rune) bool { return r > unicode.MaxASCII }) { // net/http would map it
			return name.Repository{}, errors.New("the host must have only ASCII characters; use its form with xn--")
		}
		repository = naming.Address(host) + "/" + path
	}
	r, err := name.NewRepository(repository, options...)
	if err != nil {
		return r, err
	}
	for element := range strings.SplitSeq(r.RepositoryStr(), "/") {
		if element == "" || element == "." || element == ".." { // servers remove them from a path
			return r, fmt.Errorf("the path must not have the element %q", element)
		}
	}
	return r, nil
}

// server returns the host that requests for a registry go to.
func server(host string) string {
	if naming.Host(host) == naming.Hub {
		return hubServer
	}
	return host
}
