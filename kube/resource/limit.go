package resource

// Limits of objects, in addition to the limits that package plain has for all YAML.
const (
	objectBytesMax   = 1 << 20 // as JSON, because package meta stores no more
	objectsMax       = 10_000  // in a file
	listsMax         = 4       // lists of objects inside of each other, because each level reads its items again
	fieldsMax        = 10_000  // of one mapping, such as the data of a ConfigMap
	problemsMax      = 100     // in one error
	quantityBytesMax = 64
	scheduleBytesMax = 1 << 10
	windowsMax       = 200 // of a link; a week has 168 hours

	// pathBytesMax is the length from which a path or a kind is not repeated for each value below it, to limit memory.
	pathBytesMax = 200
)
