package routes

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// A habit is a way in which the registry of a vendor differs from a mock.
type habit struct {
	vendor, name string
	source       string // a file or an issue of a repository on GitHub
	// responds returns true if it has responded. It may also change the exchange.
	responds func(x *exchange) bool
	limits   []limit
}

// A limit is something that no client can do because of a habit. The routes must report it.
type limit int

const (
	noCatalog      limit = iota
	noAbsence            // a missing tag looks like a forbidden one
	noVulnerable         // the vulnerable image cannot be read
	noFreshImages        // a pushed image cannot be read
	noArtifacts          // the artifact cannot be pushed
	noBlobQueries        // HEAD of a blob is denied
	noNewNames           // a push creates no repository
	noEndOfTheList       // only the first tags can be listed
)

// The reasons that the routes must pass on.
const (
	whyVulnerable = "cannot be pulled due to configured policy"
	whyArtifact   = "unknown media type"
	whyNewName    = "does not exist in the registry"
)

// anyVendor has the variants of the habits that no source ascribes to one vendor.
const anyVendor = "any"

var habits = []habit{
	{
		vendor: "Quay", name: "tokens only for repositories", source: "quay/quay endpoints/v2/v2auth.py",
		responds: func(x *exchange) bool {
			other := func(scope string) bool { return !strings.HasPrefix(scope, "repository:") }
			return x.kind == "token" && !x.wrongPassword() && slices.ContainsFunc(x.query["scope"], other) &&
				x.fail(http.StatusBadRequest, "INVALID_REQUEST", "Unable to decode repository and actions", fields{})
		},
	},
	{
		vendor: "Quay", name: "401 until a push token creates the repository",
		source: "quay/quay endpoints/v2/__init__.py and v2auth.py",
		responds: func(x *exchange) bool {
			for _, scope := range x.query["scope"] {
				if parts := strings.Split(scope, ":"); x.known && strings.Contains(parts[2], "push") {
					x.m.repositories[parts[1]] = true
				}
			}
			return x.repository != "" && !x.m.repositories[x.repository] && x.challenge("Bearer")
		},
	},
	{
		vendor: "Quay", name: "pages of 100, and a catalog without last", source: "quay/quay endpoints/v2/__init__.py",
		responds: func(x *exchange) bool {
			if x.limit(100); x.kind == "catalog" {
				x.query.Set("last", x.query.Get("next_page"))
				x.link = func(next string) string {
					return fmt.Sprintf(`</v2/_catalog?%s>; rel="next"`, strings.Replace(next, "last", "next_page", 1))
				}
			}
			return false
		},
	},
	{
		vendor: "Quay", name: "the reason is in an object", source: "quay/quay endpoints/v2/manifest.py",
		responds: rejectsArtifacts(fields{"message": whyArtifact}), limits: []limit{noArtifacts},
	},
	{
		vendor: "Harbor", name: "a wrong password gets an anonymous token",
		source: "goharbor/harbor src/core/service/token/creator.go",
		responds: func(x *exchange) bool {
			return x.kind == "token" && x.wrongPassword() && x.query.Has("scope") &&
				x.send(http.StatusOK, fields{"token": "of-nobody"})
		},
	},
	{
		vendor: "Harbor", name: "the catalog takes no token", source: "goharbor/harbor src/server/middleware/v2auth/auth.go",
		responds: func(x *exchange) bool {
			if x.kind != "catalog" {
				return false
			}
			x.known = x.rightPassword()
			return !x.known && x.challenge("Basic")
		},
	},
	{
		vendor: "Harbor", name: "401 for an unknown project", source: "goharbor/harbor src/server/middleware/v2auth/auth.go",
		responds: func(x *exchange) bool { return strings.HasPrefix(x.repository, "local/") && x.challenge("Basic") },
	},
	{
		vendor: "Harbor", name: "412 for a vulnerable image",
		source: "goharbor/harbor src/server/middleware/vulnerable/vulnerable.go",
		responds: func(x *exchange) bool {
			return x.reads("manifests") && bytes.Contains(x.object(), []byte("vulnerable")) && violatesPolicy(x)
		},
		limits: []limit{noVulnerable},
	},
	{
		vendor: "Harbor", name: "412 before the first scan",
		source: "goharbor/harbor src/server/middleware/vulnerable/vulnerable.go",
		responds: func(x *exchange) bool {
			isImage := bytes.Contains(x.object(), []byte(`"layers"`))
			return x.reads("manifests") && isImage && x.m.pushed[string(x.object())] && violatesPolicy(x)
		},
		limits: []limit{noFreshImages},
	},
	{vendor: "Nexus", name: "no links", source: "sonatype/nexus-public#117", responds: withoutLinks(0, true)},
	{
		vendor: "Nexus", name: "links to an internal path", source: "sonatype/nexus-public#1011",
		responds: func(x *exchange) bool {
			link := x.link
			x.link = func(next string) string { return strings.Replace(link(next), "/v2/", "/repository/proxy/v2/", 1) }
			return false
		},
	},
	{
		vendor: "GitLab", name: "401 for an unknown project",
		source:   "gitlabhq/gitlabhq app/services/auth/container_registry_authentication_service.rb",
		responds: func(x *exchange) bool { return strings.HasPrefix(x.repository, "local/") && x.challenge("Bearer") },
	},
	{
		vendor: "GitLab", name: "no catalog", source: "portainer/portainer#2956",
		responds: deniesCatalog, limits: []limit{noCatalog},
	},
	{
		vendor: "GitLab", name: "only known media types", source: "grimoire-rs/grimoire#11",
		responds: rejectsArtifacts(whyArtifact), limits: []limit{noArtifacts},
	},
	{
		vendor: "Gitea", name: "tags in lower case", source: "go-gitea/gitea models/packages/container/search.go",
		responds: func(x *exchange) bool {
			x.spell, x.name = strings.ToLower, strings.ToLower(x.name)
			return false
		},
	},
	{
		vendor: "Gitea", name: "a catalog in pages of 100",
		source: "go-gitea/gitea routers/api/packages/container/container.go",
		responds: func(x *exchange) bool {
			if x.kind == "catalog" {
				x.limit(100)
			}
			return false
		},
	},
	{
		vendor: "Artifactory", name: "403 for a missing tag",
		source: "sigstore/cosign#2973, google/go-containerregistry#1691",
		responds: func(x *exchange) bool {
			return x.reads("manifests") && x.object() == nil && !strings.Contains(x.name, ":") &&
				x.fail(http.StatusForbidden, "UNAUTHORIZED", "The client does not have permission for manifest", nil)
		},
		limits: []limit{noAbsence},
	},
	{
		vendor: "ECR", name: "no tokens, and 403 for an expired password",
		source: "awslabs/soci-snapshotter#1148, aws/aws-cli#6580",
		responds: func(x *exchange) bool {
			if x.known = x.rightPassword(); x.wrongPassword() {
				return x.fail(http.StatusForbidden, "DENIED", "Your authorization token has expired.", nil)
			}
			return !x.known && x.challenge("Basic")
		},
	},
	{
		vendor: "ECR", name: "HEAD of a blob needs its own permission",
		source:   "aws-actions/amazon-ecr-login#14, spotify/docker-maven-plugin#364",
		responds: deniesBlobQueries(http.StatusForbidden), limits: []limit{noBlobQueries},
	},
	{
		vendor: "ECR", name: "a push creates no repository", source: "plexsystems/sinker#55",
		responds: func(x *exchange) bool {
			return x.known && x.repository != "" && !x.m.repositories[x.repository] &&
				x.fail(http.StatusNotFound, "NAME_UNKNOWN", "The repository "+whyNewName, nil)
		},
		limits: []limit{noNewNames},
	},
	{
		vendor: "GHCR", name: "403 for an expired password", source: "apple/container#183",
		responds: func(x *exchange) bool {
			return x.kind == "token" && x.wrongPassword() && x.fail(http.StatusForbidden, "DENIED", "denied", nil)
		},
	},
	{
		vendor: "Docker Hub", name: "401 for a missing repository", source: "jupyterhub/binderhub#1664",
		responds: func(x *exchange) bool {
			return x.repository != "" && x.kind != "uploads" && !x.m.repositories[x.repository] && x.challenge("Bearer")
		},
	},
	{
		vendor: "Docker Hub", name: "no catalog", source: "docker/hub-feedback#2094",
		responds: deniesCatalog, limits: []limit{noCatalog},
	},

	{vendor: anyVendor, name: "403 for a mount", source: "containerd/containerd#14086", responds: deniesMounts(403)},
	{vendor: anyVendor, name: "401 for a mount", source: "containerd/containerd#14086", responds: deniesMounts(401)},
	{vendor: anyVendor, name: "429 for a mount", source: "a variant of 403 for a mount", responds: deniesMounts(429)},
	{
		vendor: anyVendor, name: "401 for HEAD of a blob", source: "a variant of ECR",
		responds: deniesBlobQueries(http.StatusUnauthorized), limits: []limit{noBlobQueries},
	},
	{
		vendor: anyVendor, name: "412 for HEAD of a blob", source: "a variant of ECR",
		responds: deniesBlobQueries(http.StatusPreconditionFailed), limits: []limit{noBlobQueries},
	},
	{vendor: anyVendor, name: "100 names and no link", source: "a variant of Nexus", responds: withoutLinks(100, true)},
	{vendor: anyVendor, name: "neither links nor last", source: "a variant of Nexus", responds: withoutLinks(0, false)},
	{
		vendor: anyVendor, name: "1,000 names at most", source: "a variant of Nexus",
		responds: withoutLinks(1000, false), limits: []limit{noEndOfTheList},
	},
	{
		vendor: anyVendor, name: "404 for anonymous clients", source: "a variant of 401 for a missing repository",
		responds: func(x *exchange) bool {
			return !x.known && x.repository != "" && x.fail(http.StatusNotFound, "NAME_UNKNOWN", "no such repository", nil)
		},
	},
}

func violatesPolicy(x *exchange) bool {
	return x.fail(http.StatusPreconditionFailed, "PROJECTPOLICYVIOLATION", "current image "+whyVulnerable, nil)
}

func deniesCatalog(x *exchange) bool { return x.kind == "catalog" && x.challenge("Bearer") }

func rejectsArtifacts(detail any) func(*exchange) bool {
	return func(x *exchange) bool {
		return x.known && x.kind == "manifests" && bytes.Contains(x.body, []byte(artifactType)) &&
			x.fail(http.StatusBadRequest, "MANIFEST_INVALID", "manifest invalid", detail)
	}
}

func deniesMounts(status int) func(*exchange) bool {
	return func(x *exchange) bool { return x.query.Has("mount") && x.fail(status, "DENIED", "no mounts", nil) }
}

func deniesBlobQueries(status int) func(*exchange) bool {
	return func(x *exchange) bool { return x.reads("blobs") && x.Method == http.MethodHead && x.send(status, nil) }
}

// withoutLinks cuts lists without a link. most limits the size of a page, unless it is 0.
func withoutLinks(most int, obeysLast bool) func(*exchange) bool {
	return func(x *exchange) bool {
		x.link = func(string) string { return "" }
		if most > 0 {
			x.limit(most)
		}
		if !obeysLast {
			x.query.Del("last")
		}
		return false
	}
}
