package manifest

import (
	"slices"
	"strings"
)

// An objectKind is a kind of object in a manifest.
type objectKind int

const (
	top objectKind = iota
	descriptor
	platform
	annotations
	unread // has no meaning for a registry
)

// keys returns the keys that the specifications give to the objects of a level.
func (k objectKind) keys() []string {
	switch k {
	case top:
		return []string{
			"schemaVersion", "mediaType", "config", "layers", "manifests", "annotations", "artifactType", "subject",
			"blobs", "fsLayers",
		}
	case descriptor:
		return []string{"mediaType", "digest", "size", "annotations", "platform", "artifactType", "urls", "data"}
	case platform:
		return []string{"architecture", "os", "variant", "os.version", "os.features"}
	default:
		return nil
	}
}

// below returns the level of the value of a known key.
func below(key string) objectKind {
	switch key {
	case "config", "layers", "manifests", "subject", "blobs":
		return descriptor
	case "platform":
		return platform
	case "annotations":
		return annotations
	}
	return unread
}

// checkKeys returns [ErrUnclear] if two parsers could find different values in an object of level l. Some take the
// first of two equal keys, others the last. Those in Go also take "Config", and "ſize" with a long s.
func checkKeys(object []byte, l objectKind) error {
	known := l.keys()
	var seen uint              // a bit for each known key
	var others map[string]bool // nil in most objects
	for key, value := range members(object) {
		at := slices.IndexFunc(known, func(k string) bool { return k == string(key) })
		if at < 0 {
			if others == nil {
				others = map[string]bool{}
			}
			if err := checkOther(string(key), known, others); err != nil {
				return err
			}
			continue
		}
		if seen&(1<<at) != 0 {
			return duplicateKeyError(known[at])
		}
		seen |= 1 << at
		if err := checkValue(value, below(known[at])); err != nil {
			return err
		}
	}
	return nil
}

// checkValue checks an object of level l, or a list of such objects.
func checkValue(value []byte, l objectKind) error {
	if l == unread {
		return nil
	}
	if value[0] != '[' {
		return checkKeys(value, l)
	}
	for item := range items(value) {
		if err := checkKeys(item, l); err != nil {
			return err
		}
	}
	return nil
}

// checkOther checks a key that is not among the known ones, and adds it to others. Annotations have no known keys. They
// are a map for all parsers, so the case of their keys counts.
func checkOther(key string, known []string, others map[string]bool) error {
	name := key
	if known != nil {
		name = strings.ToLower(strings.ToUpper(key)) // also maps ſ, ı and the Kelvin sign to ASCII
	}
	if at := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, name) }); at >= 0 {
		return unclear("the key %.100q must be written %q, because only some clients ignore the case", key, known[at])
	}
	if others[name] {
		return duplicateKeyError(key)
	}
	others[name] = true
	return nil
}

func duplicateKeyError(key string) error {
	return unclear("the key %.100q occurs twice in an object, and clients differ in which value they take; remove one",
		key)
}
