package api

// These are the reasons of an [IntegrityProblem]. A node with a newer version may report others.
const (
	NodeDiverged     = "NodeDiverged"     // the leader lacks log entries that the node has applied
	ManifestsCorrupt = "ManifestsCorrupt" // stored manifests do not match their digests
	BlobsUnreadable  = "BlobsUnreadable"  // the disk fails to read the files of some blobs

	MetadataUnverified = "MetadataUnverified" // the scan of the metadata could not run, or has not finished
	MetadataDiffers    = "MetadataDiffers"    // another node has other metadata at the same log index
	DeletionSuspended  = "DeletionSuspended"  // the metadata that an older release wrote is inconsistent

	LogCorrupt    = "LogCorrupt"    // the node has lost a log entry or its vote
	LogUnverified = "LogUnverified" // the log cannot be read or repaired yet, or the leader sends corrupt entries
)

// An IntegrityProblem is corruption or a read error that a node has found in its own data.
type IntegrityProblem struct {
	Reason  string `json:"reason"`
	Message string `json:"message"` // the node, the cause and the remedy
}
