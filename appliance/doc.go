// Package appliance joins the parts of a node. [Open] opens them, from the disk up to the listeners. [Appliance.Run]
// runs them, and [Appliance.Close] closes them in reverse order.
//
//	cli/         the commands; main calls it
//	daemon/      the process; it calls Open     settings
//	console/     the web pages
//	status/      the state of the parts, for operators and for the objects
//	server/      limits for requests and pushes, draining, probes
//	diagnose/    archives about the state of all nodes
//	sites/       a centre and its sites         centre · agent · node · carrier
//	mirror/      images of other registries     cache · importer · imageset · release · bundle · archive · nodeconfig
//	                                            files · updates · delta · ready
//	kubernetes/  the cluster around Skerry      api
//	images/      what the registry holds        catalog · edit · whole · webhook
//	access/      who may do what, the audit     admission · directory
//	storage/     blobs on disks or in a bucket  replicate · gc · keep · backup
//	objects/     the configuration that all nodes share
//	cluster/     the other nodes, and the log   peer · bootstrap · membership · clock · spare
//	config/      the settings of one node       setting · datadir · service · foreign
//
//	api/         the protocol for operators     outcome · health
//	registry/    the protocol for clients       deletion
//	remote/      the client for registries      source
//	auth/        credentials and roles          ldap
//	trust/       signatures
//	oci/         the parsers of all ways in     manifest · naming · payload · fileset · graph
//	trace/ · plain/ · wait/ · lru/ · build/     spans, text as people write it, pauses, small caches, the version
//	                                            in plain: human · screen
//
// Each folder is a wing. It imports only wings that stand below it here, and the packages beside appliance: kube, and
// the foundations blobstore, meta, raft and tls. If a part needs a higher one at run time, it gets a function.
// test/ladder_test.go holds the order, and checks that this map is complete.
//
// # A push
//
//	POST, PATCH, PUT blob   registry → blobstore: one pass of write and hash; fsync, rename, fsync
//	                        registry → meta.Store → raft: LinkBlob, one entry    → 201
//	PUT manifest            registry → meta.Store → raft: PutManifest with its tags, one entry;
//	                        apply refuses it unless every reference is linked    → 201
//
// # A pull
//
//	GET manifest by tag     registry → meta.DB: one read transaction
//	GET blob                registry → meta.DB: may this repository read it?  → blobstore: open, send
//
// # With other nodes
//
//	PUT blob                replicate: hints to the nodes that should have the missing copies; they fetch them (peer)
//	PUT manifest            replicate: wait until every blob has its copies; raft: the command goes to the leader (peer)
//	GET manifest by tag     raft: a read index of the leader (peer), or the answer says that it may be stale
//	GET blob                replicate: from this node, or from a holder (peer); kept if this node should have a copy
//	PATCH, PUT blob         peer: to the node that has the upload
//
// # Glossary
//
// The code and the manual use these words in one meaning:
//
//	admission     the decision whether an image may come in, by the image policy
//	applied       of a log entry: this node has changed its metadata accordingly
//	blob          bytes with a digest: a layer or a configuration
//	bucket        storage in an object store, which has the blobs instead of the disks
//	bundle        images in a file, for registries without a network connection
//	cache         a repository that serves a repository of an upstream, and keeps what was pulled
//	centre        a registry from which other registries, its sites, get their images
//	cluster       all nodes of one registry; "Kubernetes cluster" is the other kind
//	committed     of a log entry: a majority has it on its disks
//	delta         the difference between a layer and an old layer; a sender makes it, and a receiver rebuilds the layer
//	entry         a change of the metadata in the log
//	file          a layer with a name, which /files/ serves
//	garbage       blobs and manifests without references
//	grace         the time for which garbage and deleted images are kept
//	holder        a node that has a copy of a blob
//	leader        the node that orders the changes, and runs the jobs that only one node may run
//	link          of a blob: the permission of a repository to read it; of a network: the connection to an upstream, or
//	              into a zone, with its rate, budget and times
//	location      the place of the blobs: the disks of the nodes, or a bucket
//	log           the replicated log of changes; messages for people go to the logger
//	manifest      the description of an image, or the index of several
//	node          one process with one data directory
//	object        a configuration object: Config, ImagePruner, Upstream and others
//	operator      the person, or the program, that uses the control API
//	peer          another node, as a network address
//	pin           protects a blob from removal while it is in use
//	quarantine    the directory for damaged blobs, which are never served
//	reserve       disk space that only deletes and the log may use
//	revision      of a rollout: its images at one time
//	rollout       names images, and selects the sites that must have them
//	scrub         to compare all blobs with their digests
//	settings      flags, variables and skerry.yaml of one node
//	site          a registry that follows a centre
//	tombstone     the record of a deleted manifest, kept until the grace ends
//	upstream      another registry as a source of images
//	voter         a node whose vote counts for the majority
//	wing          a folder of appliance, with the packages in it
//	witness       a voter without blobs
//	zone          a place whose nodes can fail together, as in the label topology.kubernetes.io/zone
//
// The invariants I1 to I14, which comments cite, are explained in appliance/doc/invariants.md.
package appliance
