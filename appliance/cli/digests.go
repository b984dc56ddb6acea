package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
)

// shortMin is the minimum number of characters of a shortened digest that names a deleted image.
const shortMin = 6

// wholeDigest expands a shortened digest in the name of an image, as in team/app@7dabb418e0dc. Lists show digests in
// this form. It returns all other names unchanged.
func wholeDigest(ctx context.Context, client *api.Client, name string) (string, error) {
	repo, _, short := cutShort(name)
	if !short {
		return name, nil
	}
	_, reference, err := cutImage(name)
	if err != nil {
		return "", err
	}
	image, err := client.Image(ctx, repo, reference)
	if err != nil {
		return "", cmdutil.WithListHint(err, plain.Command("ls", repo))
	}
	return repo + "@" + image.Digest.String(), nil
}

// deletedDigest is like [wholeDigest], for the digests that skerry deleted lists.
func deletedDigest(ctx context.Context, client *api.Client, name string) (string, error) {
	repo, hash, short := cutShort(name)
	if !short {
		return name, nil
	}
	if len(hash) < shortMin {
		return "", cmdutil.Usagef("%s: give at least %d characters of the digest", name, shortMin)
	}
	deleted, err := client.Deleted(ctx, repo)
	if err != nil {
		return "", fmt.Errorf("list deleted images of %s: %w", repo, err)
	}
	var whole digest.Digest
	for _, d := range deleted {
		if !strings.HasPrefix(d.Digest.Encoded(), hash) || d.Digest == whole {
			continue
		}
		if whole != "" {
			return "", cmdutil.Usagef("%s: more than one deleted image has this digest: give more of it", name)
		}
		whole = d.Digest
	}
	if whole == "" {
		return "", fmt.Errorf("%s was not restored: nothing with this name can be restored; "+
			"skerry deleted lists what can", name)
	}
	return repo + "@" + whole.String(), nil
}

// cutShort splits a name with a shortened digest into the repository and the hash prefix. For all other names, short is
// false.
func cutShort(name string) (repo, hash string, short bool) {
	repo, pin, pinned := strings.Cut(name, "@")
	hash = strings.TrimPrefix(pin, digest.SHA256.String()+":")
	_, err := digest.Parse(pin)
	short = pinned && err != nil && hash != "" && strings.Trim(hash, "0123456789abcdef") == "" &&
		!strings.ContainsAny(withoutAddress(repo), ":*?")
	return repo, hash, short
}
