// Package archive reads images that other programs have written to a disk, so that they can be loaded like a bundle:
//
//	OCI image layouts         skopeo, podman, buildah, oras, regctl, cosign, Docker 25 and newer; hauls of hauler
//	docker-archive            docker save, podman save, bazel, crane
//	directories of images     skopeo sync, skopeo copy to dir:
//	data of a registry        the directory of distribution, also in archives of oc-mirror v2
//	data of mirror-registry   Quay with SQLite, as a directory
//	archives of oc-mirror v1
//
// Each may be a directory, a tar archive, or a tar archive that is compressed with gzip or zstd:
//
//	path ─▶ tree (files by name) ─▶ contents (manifests by name, blobs by digest) ─▶ Archive
//
// One search serves directories and archives. It tries each format at the top of a tree, then in each directory, and
// then in each archive that it has found there. limits.go has the limits for archives in archives.
//
// Nothing is unpacked to the disk; blobs are read from the archive. A compressed archive is read twice, the first time
// for its JSON files, and again for each level of archives in it.
package archive
