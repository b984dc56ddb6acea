// Package identities runs the examples of the manual's page oidc.md against the real program.
//
// GitHub and GitLab are mock issuers. The tests with the tag identities also need Dex, podman, curl and jq. Run them
// with make identities.
package identities
