package datadir

import "path/filepath"

// CAFile returns the path of the CA certificate in a data directory. All users of the machine may read this file.
func CAFile(data string) string { return filepath.Join(data, Trust, "ca.crt") }
