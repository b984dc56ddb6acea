package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

func showCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "describe an image: platforms, layers or files, configuration, history and signatures",
		ArgsUsage: "REPOSITORY[:TAG] | REPOSITORY@DIGEST",
		Description: "Without a tag, describes the tag latest. The table has the layers and the configuration of one\n" +
			"platform. With -o json, the output has those of all platforms.",
		Flags: connectFlags(
			&cli.StringFlag{
				Name:  "platform",
				Usage: "show layers and configuration for `PLATFORM`, for example linux/arm64 (default: this machine's)",
			},
			&cli.BoolFlag{Name: "no-trunc", Usage: "print full digests"},
			outputFlag(),
		),
		Action:       showImage,
		BashComplete: completeImages(repositoriesAndTags),
	}
}

func showImage(c *cli.Context) error {
	args, err := wantArgs(c, "IMAGE")
	if err != nil {
		return err
	}
	repo, reference, err := cutImage(args[0])
	if err != nil {
		return usageError{err}
	}
	client, err := connect(c)
	if err != nil {
		return err
	}
	repo = withoutHost(c, repo)
	image, err := client.Image(c.Context, repo, reference)
	if isAbsent(err) {
		tags, err2 := client.Tags(c.Context, api.TagsQuery{Filter: api.Filter{Limit: 1}, Repository: meta.RepoName(repo)})
		if err2 == nil && len(tags.Items) > 0 {
			return withListHint(err, plain.Command("ls", repo))
		}
		return withListHint(err, "ls")
	}
	if err != nil {
		return err
	}
	chosen, err := choosePlatform(image.Platforms, c.String("platform"))
	if err != nil {
		return err
	}
	return show(c, image, func(w io.Writer) {
		imageRows(w, image)
		platformRows(c, w, image.Platforms)
		if chosen != nil {
			chosenRows(c, w, *chosen)
		}
		aboutRows(c, w, image)
	})
}

// cutImage is like [remote.Cut], but returns one reference: the digest if text has one, otherwise the tag. It also
// accepts a shortened digest, as lists show it.
func cutImage(text string) (repo, reference string, err error) {
	const sha256 = "sha256:"
	name, short, is := strings.Cut(text, "@")
	if short = strings.TrimPrefix(short, sha256); is && !strings.Contains(short, ":") {
		repo, _, _, err = remote.Cut(name)
		return repo, sha256 + short, err
	}
	repo, tag, d, err := remote.Cut(text)
	return repo, cmp.Or(d.String(), tag), err
}

// choosePlatform returns the platform want, or an error if the registry lacks it. If want is empty, it returns the
// platform of this machine, or else the first platform that the registry holds, or nil.
func choosePlatform(all []api.Platform, want string) (*api.Platform, error) {
	has := func(name string) int {
		return slices.IndexFunc(all, func(p api.Platform) bool {
			rest, is := strings.CutPrefix(p.Name(), name) // name may end after any part, also of the version
			return !p.Missing && is && (rest == "" || name != "" && strings.ContainsAny(rest[:1], "/:. "))
		})
	}
	i := has(want)
	if want == "" {
		if i = has("linux/" + runtime.GOARCH); i < 0 {
			i = slices.IndexFunc(all, func(p api.Platform) bool { return !p.Missing })
		}
		if i < 0 {
			return nil, nil
		}
	}
	if i < 0 {
		var names []string
		for _, p := range all {
			names = append(names, p.Name())
		}
		return nil, fmt.Errorf("the registry does not hold this image for platform %s; the image lists %s",
			want, strings.Join(names, ", "))
	}
	return &all[i], nil
}

func imageRows(w io.Writer, i api.Image) {
	name := string(i.Repository)
	if i.Tag != "" {
		name += ":" + string(i.Tag)
	}
	row(w, "Image", name)
	row(w, "Digest", i.Digest)
	if i.Type != "" {
		row(w, "Type", api.ArtifactLabel(i.Kind, i.Tag, i.Type))
	}
	row(w, "Size", human.Size(i.Bytes))
	row(w, "Pushed", strings.TrimSuffix(human.Time(i.Pushed)+" by "+i.PushedBy, " by "))
	row(w, "Last pull", lastPull(i))
	switch i.InUse {
	case "yes":
		row(w, "In use", "yes, in the Kubernetes cluster")
	case "no":
		row(w, "In use", "no, not in the Kubernetes cluster")
	case "unknown":
		row(w, "In use", "unknown: the Kubernetes cluster is unreachable")
	}
	if i.StreamError != "" {
		row(w, "Image stream", "does not have this image, because the Kubernetes cluster rejects it: "+i.StreamError)
	}
	for n, node := range i.Nodes {
		title := ""
		if n == 0 {
			title = "Nodes"
		}
		row(w, title, fmt.Sprintf("%s has %d of %d blobs", node.Node, node.Blobs, node.Of))
	}
}

func lastPull(i api.Image) string {
	if i.LastPulled.IsZero() {
		return pullAge(i.LastPulled, i.Uncounted)
	}
	return human.Time(i.LastPulled) + ", " + count(i.Pulls, "pull")
}

func platformRows(c *cli.Context, w io.Writer, all []api.Platform) {
	if len(all) < 2 {
		return
	}
	row(w)
	row(w, "PLATFORM", "DIGEST", "SIZE", "LAYERS")
	for _, p := range all {
		if p.Missing {
			row(w, p.Name(), shortDigest(c, p.Digest), "-", "not in this registry")
			continue
		}
		row(w, p.Name(), shortDigest(c, p.Digest), human.Size(p.Bytes), len(p.Layers))
	}
}

// chosenRows shows the configuration and the layers of one platform.
func chosenRows(c *cli.Context, w io.Writer, p api.Platform) {
	row(w)
	if p.Platform != "" {
		row(w, "Platform", p.Name())
	}
	if run := p.Config; run != nil {
		if !run.Created.IsZero() {
			row(w, "Created", human.Time(run.Created))
		}
		for _, f := range []struct {
			name  string
			value string
		}{
			{"User", run.User},
			{"Entrypoint", strings.Join(run.Entrypoint, " ")},
			{"Command", strings.Join(run.Cmd, " ")},
			{"Directory", run.WorkingDir},
			{"Ports", strings.Join(run.ExposedPorts, " ")},
		} {
			if f.value != "" {
				row(w, f.name, f.value)
			}
		}
		title := "Labels"
		for _, name := range slices.Sorted(maps.Keys(run.Labels)) {
			row(w, title, name+"="+run.Labels[name])
			title = ""
		}
	}
	layerRows(c, w, p.Layers)
}

// layerRows shows the files, and then the other layers.
func layerRows(c *cli.Context, w io.Writer, all []api.Layer) {
	files := slices.DeleteFunc(slices.Clone(all), func(l api.Layer) bool { return l.File == "" })
	if len(files) > 0 {
		row(w)
		row(w, "FILE", "SIZE", "DIGEST")
	}
	for _, l := range files {
		row(w, l.File, human.Size(l.Bytes), shortDigest(c, l.Digest))
	}
	if len(files) == len(all) {
		return
	}
	row(w)
	row(w, "LAYER", "SIZE")
	for _, l := range all {
		if l.File == "" {
			row(w, shortDigest(c, l.Digest), human.Size(l.Bytes))
		}
	}
}

// aboutRows shows the history of the tag, and the referrers of the image.
func aboutRows(c *cli.Context, w io.Writer, i api.Image) {
	if len(i.History) > 0 {
		row(w)
		row(w, "HISTORY", "DIGEST", "WHEN", "BY")
		for _, e := range i.History {
			row(w, e.Change, shortDigest(c, e.Digest), human.ShortAge(e.Time), e.By)
		}
	}
	if len(i.Referrers) > 0 {
		row(w)
		row(w, "REFERRER", "DIGEST")
		for _, r := range i.Referrers {
			row(w, api.ArtifactLabel(r.Kind, r.Tag, r.Type), shortDigest(c, r.Digest))
		}
	}
}
