// Package imagepolicy decides which images may come into the registry. The policy is a policy.json in the format of
// podman. It is in a ConfigMap that all nodes share. Package trust verifies signatures and evaluates the policy; this
// package supplies both. It also reports the stored images that the policy would reject today (ADR 277).
package imagepolicy
