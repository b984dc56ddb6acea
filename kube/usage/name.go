package usage

import "strings"

// referenceMax limits the length of a reference, in bytes. No reference to this registry is longer: it has a host of
// 253 bytes, a repository of 255, a port, a tag and a digest.
const referenceMax = 1024

// An imageRef is a reference to an image, reduced to "@DIGEST" or "REPOSITORY:TAG".
//
// A name has no host, because the registry does not know all hosts that lead to it: services, routes, load balancers
// and mirrors. So a reference to another registry also protects the image with the same name here. A name with a digest
// has no repository either, because the digest identifies the image, and mirrors rename repositories.
type imageRef = string

// nameOf reduces an image reference, as in the spec of a pod, to its name. It returns "" if the reference is empty or
// too long.
func nameOf(reference string) imageRef {
	if reference == "" || len(reference) > referenceMax {
		return ""
	}
	if _, digest, is := strings.Cut(reference, "@"); is {
		return "@" + digest
	}
	if host, rest, is := strings.Cut(reference, "/"); is && (strings.ContainsAny(host, ".:") || host == "localhost") {
		reference = rest
	}
	if strings.LastIndexByte(reference, ':') < 0 { // the host is gone, so a colon can only begin a tag
		reference += ":latest"
	}
	return reference
}

// Images is the set of images that the objects of a cluster refer to.
type Images map[imageRef]struct{}

// ImagesOf returns the set for a list from [Images.Names].
func ImagesOf(names []string) Images {
	all := make(Images, len(names))
	for _, n := range names {
		all[n] = struct{}{}
	}
	return all
}

// Names returns the set as an unsorted list, which can be sent to another node.
func (i Images) Names() []string {
	names := make([]string, 0, len(i))
	for n := range i {
		names = append(names, n)
	}
	return names
}

// Digest reports whether an object refers to the digest d.
func (i Images) Digest(d string) bool {
	_, is := i["@"+d]
	return is
}

// Tag reports whether an object refers to a tag of a repository.
func (i Images) Tag(repository, tag string) bool {
	_, is := i[repository+":"+tag]
	return is
}
