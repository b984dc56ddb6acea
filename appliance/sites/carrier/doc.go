// Package carrier reads and writes the files of a disk that travels between a centre and its sites.
//
//	centre.pub                the public key of the centre; the token of a site has its hash
//	sites/NAME.json, .sig     the state of a site, signed by the centre
//	sites/NAME.json.sig2      on an old disk, its signature by the current key, if centre.pub is an earlier key
//	revisions/DIGEST.json     the revisions and the lists of attachments that the states name
//	bundle.json, part-*.tar   a bundle of the images that the sites lack, without their tags
//	images.txt                the images that this bundle must have, and the layers that it leaves out
//	write-not-finished        an empty file that exists until the centre has written all of the above
//	reports/NAME.json, .sig   the report of a site, signed by the site
//	reports/*.json.revisions  the revisions that the report of a held site names
//
// The registries check the signatures, in the packages agent and centre. The bundle needs no signature, because a site
// loads only the digests that its revisions and lists name. If an old disk has no lists, a site also loads the
// attachments that it finds in the bundle.
//
// A centre does not wait for a disk to return. The next disk also carries what the earlier ones may have removed, and
// the site is ready only after it has reported the latest. After ten changed disks without a report, a disk carries
// everything.
package carrier
