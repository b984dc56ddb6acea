package bundle

import (
	"errors"
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
)

// errStandalone is returned for a name without a host if there is no registry that it could belong to.
var errStandalone = errors.New("the name has no host, and no registry is running here: " +
	"add the host, or specify your registry with --data or --server")

// origin returns the reference under which an image is read. It returns an error if no bundle can have the image.
//
// Without a registry of its own, a name of one word is an official image of Docker Hub. A name such as team/app is not
// guessed: the user may have forgotten --server, and anybody can register team at Docker Hub.
func (r Registries) origin(one reference) (reference, error) {
	if naming.IsIPv6(one.from) {
		host, path, _ := strings.Cut(one.from, "/")
		return one, fmt.Errorf("an IPv6 address cannot start the name of a repository: choose a host name, as in "+
			"source.example/%s, and add --from 'source.example=%s'", path, host)
	}
	isMade := one.made.content[one.digest] != nil
	if !r.Standalone || one.from != "" || isMade {
		return one, nil
	}
	isOfficial := !strings.Contains(one.text, "/")
	switch {
	case strings.HasPrefix(one.text, "/"):
		return one, errStandalone
	case isOfficial && one.or != nil:
		return *one.or, nil
	case isOfficial && !one.listed:
		return parseReference(naming.Hub + "/" + one.text)
	}
	return one, fmt.Errorf("%w; for Docker Hub, write %s/%s", errStandalone, naming.Hub, one.text)
}
