package console

import (
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestBuildCachesAreNotOfferedForTheRepository(t *testing.T) {
	p := repositoryPage{
		Images:   []api.TaggedImage{{Type: "application/vnd.buildkit.cacheconfig.v0"}, {Denied: "blocked"}, {}},
		Commands: []*shellCommand{{Text: "cache"}, nil, {Text: "image"}},
	}
	if got := p.FirstCommand(); got != p.Commands[2] {
		t.Errorf("the command is %v, want that of the image", got)
	}
}
