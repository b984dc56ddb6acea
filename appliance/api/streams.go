package api

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"skerry.dev/skerry/meta"
)

// A StreamsOperator reports how the repositories are synchronized to the image streams of a Kubernetes cluster. If
// there is no Kubernetes cluster, its errors wrap [ErrInvalid].
type StreamsOperator interface {
	// Streams returns the state of the synchronization, without Tags and Owners, which take longer.
	Streams(ctx context.Context) (Streams, error)
	// StreamTags reads all image streams, and returns [Streams.Tags].
	StreamTags(ctx context.Context) *StreamTags
	// Owners returns [Streams.Owners].
	Owners(ctx context.Context) (*Owners, error)
	// RetryStreams has all tags compared again. It also sends the rejected changes again, and returns their number.
	RetryStreams(ctx context.Context) (int, error)
	// StreamImages returns the images of all streams in a namespace, or in all namespaces if that is empty.
	StreamImages(ctx context.Context, namespace string) ([]StreamImages, error)
	// StoredImages returns a page of all streams. from is "", or the Continue of the previous page.
	StoredImages(ctx context.Context, from string) (StoredImages, error)
	// QuickCheck checks a page of the streams in a namespace, or in all namespaces if that is empty.
	QuickCheck(ctx context.Context, namespace, from string) (QuickCheck, error)
	// CheckStream checks every reference of an image stream. The result is zero if there is no such stream.
	CheckStream(ctx context.Context, repo meta.RepoName) (StreamCheck, error)
	// Adopt gives the repositories of former projects to the present ones. It skips names that no project has.
	Adopt(ctx context.Context, q AdoptRequest, actor string) ([]Adoption, error)
}

// Streams is the state of the synchronization of repositories to image streams.
type Streams struct {
	Kubernetes KubernetesStatus `json:"kubernetes"` // the connection to the Kubernetes cluster
	// APIs lists the optional APIs of the Kubernetes cluster that the registry can use.
	APIs []KubernetesAPI `json:"apis"`
	// Kept is set if the Kubernetes cluster has image streams, and the registry sends changes to them.
	Kept    bool  `json:"kept"`
	Waiting int64 `json:"waiting"` // the number of changes that are not sent yet
	// Error is why no change can be sent, although the Kubernetes cluster answers and has image streams.
	Error string `json:"error,omitempty"`
	// Oldest is the time of the first waiting change.
	Oldest *time.Time `json:"oldest,omitempty"`
	// Rejected lists the first changes that the Kubernetes cluster refused. A change stays until the Kubernetes cluster
	// accepts it, or until a newer change of the same tag is sent.
	Rejected []RejectedChange `json:"aside"`
	// Nameless lists the first repositories that cannot have an image stream. An image stream needs a repository of the
	// form NAMESPACE/NAME, with names that are valid in Kubernetes.
	Nameless      []meta.RepoName `json:"nameless,omitempty"`
	NamelessCount int             `json:"namelessCount"` // the number of all such repositories
	// Tags compares the tags of all image streams with the registry. It is absent if the cluster is not OpenShift.
	Tags *StreamTags `json:"tags,omitempty"`
	// Owners has the repositories of former projects. It is absent if the cluster is not OpenShift.
	Owners *Owners `json:"owners,omitempty"`
}

// A KubernetesAPI is an API group that the registry uses if the Kubernetes cluster serves it.
type KubernetesAPI struct {
	Group  string `json:"group"`  // such as image.openshift.io
	Served bool   `json:"served"` // the Kubernetes cluster has this API group
	Use    string `json:"use"`    // the purpose of the group, or the effect of its absence
}

// A RejectedChange is a change that the Kubernetes cluster refused.
type RejectedChange struct {
	Repository meta.RepoName `json:"repository"`    // the repository that was changed
	Tag        meta.Tag      `json:"tag,omitempty"` // the tag that was changed, if any
	Change     meta.Change   `json:"change"`        // push, delete or undelete
	Time       time.Time     `json:"time"`          // when the change was made in the registry
	Problem    string        `json:"problem"`       // why the Kubernetes cluster refused it
}

// A StreamRequest asks for the image stream of a repository. Without a source, the stream waits for its first push.
type StreamRequest struct {
	Source string `json:"source,omitempty"` // a repository in another registry
	// Tags are tags of Source. Without any, the Kubernetes cluster imports the present tags: once, and at most 50.
	Tags []meta.Tag `json:"tags,omitempty"`
	// If Again is set, the Kubernetes cluster checks Tags for new images regularly. Tags must not be empty then.
	Again bool `json:"again,omitempty"`
	// Insecure allows plain HTTP and invalid certificates.
	Insecure bool `json:"insecure,omitempty"`
}

const streamsPath = Prefix + "/kubernetes/streams"

func (h *handler) streamRoutes() []route {
	nextPage := parameter{"continue", "the field continue of the previous page"}
	return []route{
		h.forAdmins("GET "+streamsPath, "Show the state of the image streams", answer(h.streams)),
		h.forAdmins("GET "+streamsPath+"/images", "List the images of the image streams",
			answer(func(r *http.Request, _ string, _ noBody) ([]StreamImages, error) {
				return h.Operator.StreamImages(r.Context(), r.URL.Query().Get("namespace"))
			}), parameter{"namespace", "only the streams of this namespace"}),
		h.forAdmins("GET "+streamsPath+"/stored", "List the stored images of a page of image streams",
			answer(func(r *http.Request, _ string, _ noBody) (StoredImages, error) {
				return h.Operator.StoredImages(r.Context(), r.URL.Query().Get("continue"))
			}), nextPage),
		h.forAdmins("GET "+streamsPath+"/quick-check", "Check a page of image streams without asking other registries",
			answer(func(r *http.Request, _ string, _ noBody) (QuickCheck, error) {
				return h.Operator.QuickCheck(r.Context(), r.URL.Query().Get("namespace"), r.URL.Query().Get("continue"))
			}), parameter{"namespace", "only the streams of this namespace"}, nextPage),
		h.forAdmins("GET "+streamsPath+"/check", "Check that all images of an image stream can be pulled",
			answer(func(r *http.Request, _ string, _ noBody) (StreamCheck, error) {
				repo, err := meta.ParseRepoName(r.URL.Query().Get("repository"))
				if err != nil {
					return StreamCheck{}, err
				}
				return h.Operator.CheckStream(r.Context(), repo)
			}), parameter{"repository", "the name of the repository"}),
		h.forAdmins("POST "+streamsPath+"/adopt", "Give a project the repositories of an earlier project",
			answer(func(r *http.Request, actor string, q AdoptRequest) ([]Adoption, error) {
				return h.Operator.Adopt(r.Context(), q, actor)
			})),
		h.forUsers("POST "+streamsPath, "Create the image stream of a repository",
			answer(func(r *http.Request, actor string, q StreamRequest) (noBody, error) {
				repo, err := meta.ParseRepoName(r.URL.Query().Get("repository"))
				if err == nil {
					err = h.Operator.CreateStream(r, repo, q)
				}
				h.Audit(r, actor, err)
				return noBody{}, err
			}), parameter{"repository", "the name of the repository"}),
		h.forAdmins("POST "+streamsPath+"/retry", "Send rejected changes to the Kubernetes cluster again",
			answer(func(r *http.Request, _ string, _ noBody) (int, error) { return h.Operator.RetryStreams(r.Context()) })),
	}
}

func (h *handler) streams(r *http.Request, _ string, _ noBody) (Streams, error) {
	s, err := h.Operator.Streams(r.Context())
	if err != nil {
		return s, err
	}
	s.Tags = h.Operator.StreamTags(r.Context())
	s.Owners, err = h.Operator.Owners(r.Context())
	return s, err
}

// Streams is [StreamsOperator.Streams].
func (c *Client) Streams(ctx context.Context) (Streams, error) {
	return fetch[Streams](ctx, c, http.MethodGet, streamsPath, nil)
}

// CreateStream is [EditOperator.CreateStream].
func (c *Client) CreateStream(ctx context.Context, repo meta.RepoName, q StreamRequest) error {
	path := streamsPath + "?" + url.Values{"repository": {string(repo)}}.Encode()
	return c.call(ctx, http.MethodPost, path, q, nil)
}

// RetryStreams is [StreamsOperator.RetryStreams].
func (c *Client) RetryStreams(ctx context.Context) (int, error) {
	return fetch[int](ctx, c, http.MethodPost, streamsPath+"/retry", nil)
}
