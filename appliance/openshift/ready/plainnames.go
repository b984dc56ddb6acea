package ready

import (
	"context"
	"strings"

	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/meta"
)

// notePlainName adds a note if an absent image is here under its plain name, where the viewer may see it. All images of
// one registry share the note.
func (k *readinessCheck) notePlainName(ctx context.Context, i image, f lookupResult) error {
	if f.why != whole.Absent || i.digest != "" || i.local {
		return nil
	}
	host, path, _ := strings.Cut(i.repository(), "/")
	plain, advice := k.PlainNameAdvice(host, meta.RepoName(path))
	if advice == "" {
		return nil
	}

	found, err := k.find(ctx, i, []meta.RepoName{plain})
	if err == nil && found.why != whole.Absent {
		k.addNote("some missing images are here only under plain names, so machines do not get them. " + advice)
	}
	return err
}
