// Package objects keeps the configuration objects of the registry: Config, ImagePruner, image.config, mirror sets,
// upstreams, zones, quotas and webhooks. It also keeps the Secrets and ConfigMaps that they refer to, and copies
// those that a Kubernetes cluster has (ADR 36).
//
// The objects are in the metadata, so all nodes share them. [Objects] reads them and computes one immutable [Effective]
// configuration for the request path. It also renders the status of the objects, with [Facts] about the rest of the
// node.
//
// After a change, only the changed objects are read again (ADR 64). To put a new kind into force, give it a field in
// [Effective] and a cache in sources.go. To give it a status, add a case to [Objects.WithStatus].
package objects
